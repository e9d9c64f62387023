package muniment_test

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/verify"
)

// These tests show, without measuring time, that the number of round trips in series does not grow with the
// number of records or checkpoints.

func fromChannel(t *testing.T, records <-chan muniment.Record) iter.Seq[muniment.Record] {
	return func(yield func(muniment.Record) bool) {
		for {
			select {
			case record, ok := <-records:
				if !ok || !yield(record) {
					return
				}
			case <-t.Context().Done():
				return
			}
		}
	}
}

// A proofCounter records the checkpoints that a client proves consistency to. There is one for each round of
// proofs, and the pin's file is written at most once in a round.
type proofCounter struct {
	mu      sync.Mutex
	targets map[uint64]bool
}

func (p *proofCounter) option() muniment.Option {
	p.targets = map[uint64]bool{}
	return muniment.WithUnaryInterceptors(func(
		ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption,
	) error {
		if proof, ok := request.(*munimentv1.GetConsistencyProofRequest); ok {
			p.mu.Lock()
			p.targets[proof.ToSize] = true
			p.mu.Unlock()
		}
		return invoke(ctx, method, request, reply, conn, opts...)
	})
}

func (p *proofCounter) rounds() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.targets)
}

// onResponse calls observe for each message that a stream receives.
func onResponse(observe func(message any)) muniment.Option {
	return muniment.WithStreamInterceptors(func(
		ctx context.Context, description *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer,
		opts ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		stream, err := open(ctx, description, conn, method, opts...)
		return observedStream{stream, observe}, err
	})
}

type observedStream struct {
	grpc.ClientStream
	observe func(any)
}

func (s observedStream) RecvMsg(message any) error {
	err := s.ClientStream.RecvMsg(message)
	if err == nil {
		s.observe(message)
	}
	return err
}

// hold returns an option that stops the calls of one method until release is closed, and counts them.
func hold(method string, held *atomic.Int64, release <-chan struct{}) muniment.Option {
	return muniment.WithUnaryInterceptors(func(
		ctx context.Context, called string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption,
	) error {
		if callName(called) == method {
			held.Add(1)
			select {
			case <-release:
			case <-ctx.Done():
			}
		}
		return invoke(ctx, called, request, reply, conn, opts...)
	})
}

// oldReceipts returns an option that answers GetReceipt from a map of leaves to receipts, where it can. It drops
// the proofs that come with them, so that a proofCounter sees every round.
func oldReceipts(receipts *sync.Map) muniment.Option {
	return muniment.WithUnaryInterceptors(func(
		ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption,
	) error {
		err := invoke(ctx, method, request, reply, conn, opts...)
		if asked, ok := request.(*munimentv1.GetReceiptRequest); ok {
			response := reply.(*munimentv1.GetReceiptResponse)
			response.Consistency = nil
			if receipt, ok := receipts.Load(asked.LeafIndex); ok {
				response.Receipt = receipt.(*verify.Receipt).Text
			}
		}
		return err
	})
}

func TestAStreamProvesAllWaitingResultsInOneRound(t *testing.T) {
	t.Parallel()
	const count = 20
	var proofs proofCounter
	var held atomic.Int64
	var receipts sync.Map
	release, acknowledged := make(chan struct{}), make(chan uint64, 2*count)
	config, other := configOf(t, sharedDir(t), "hefei"), sharedClient(t)
	config.Endpoints, config.State = config.Endpoints[:1], t.TempDir()
	client := connect(t, config, proofs.option(), hold("GetReceipt", &held, release), oldReceipts(&receipts),
		onResponse(func(message any) {
			for _, result := range message.(*munimentv1.SubmitStreamResponse).Results {
				acknowledged <- result.GetSubmitted().GetLeafIndex()
			}
		}))
	records, ctx := make(chan muniment.Record, 1), within(t, patience)
	var results []muniment.Result
	done := make(chan error, 1)
	go func() {
		var err error
		results, err = collect(client.SubmitStream(ctx, fromChannel(t, records)))
		done <- err
	}()

	// The stream goes on sending while the first receipt is held, and each record gets its own checkpoint. The
	// last record only shows that the stream has taken the acknowledgements before it.
	for _, record := range accesses(count + 1) {
		records <- record
		select {
		case leaf := <-acknowledged:
			receipts.Store(leaf, must(other.Receipt(ctx, leaf))(t))
		case <-ctx.Done():
			t.Fatal("the stream waits for a receipt before it sends the next record")
		}
	}
	close(release)
	close(records)
	check(t, <-done)
	sizes := map[uint64]bool{}
	for i, result := range results {
		if sizes[result.Receipt.Checkpoint.Size] = true; result.Position != uint64(i) {
			t.Errorf("result %d has position %d", i, result.Position)
		}
	}
	if len(sizes) < count || proofs.rounds() > 3 {
		t.Errorf("%d checkpoints took %d rounds of proofs", len(sizes), proofs.rounds())
	}
}

func TestReceiptsAreFetchedSideBySide(t *testing.T) {
	t.Parallel()
	var held atomic.Int64
	release, done := make(chan struct{}), make(chan error, 1)
	config := configOf(t, sharedDir(t), "hefei")
	config.Endpoints = config.Endpoints[:1] // An attempt then waits for 30 seconds, and is not counted again.
	client := connect(t, config, hold("GetReceipt", &held, release))
	go func() { done <- errorOf(client.SubmitBatch(t.Context(), accesses(100))) }()
	eventually(t, "100 requests at once", func() bool { return held.Load() >= 100 })
	close(release)
	check(t, <-done)
}

func TestConcurrentCallsShareARoundOfProofs(t *testing.T) {
	t.Parallel()
	var proofs proofCounter
	var held atomic.Int64
	release := make(chan struct{})
	client := connect(t, configOf(t, sharedDir(t), "hefei"), proofs.option(), hold("GetConsistencyProof", &held, release))
	results := must(writers["Submit"](t.Context(), sharedClient(t), accesses(20)))(t)
	check(t, client.Accept(t.Context(), results[0].Receipt.Checkpoint))
	done := make(chan error, len(results))
	for i, result := range results[1:] {
		go func() { done <- client.Accept(t.Context(), result.Receipt.Checkpoint) }()
		eventually(t, "the call to wait", func() bool { return held.Load() > 0 && client.CallsAtThePin() == i+1 })
	}
	close(release)
	for range results[1:] {
		check(t, <-done)
	}
	if proofs.rounds() != 2 {
		t.Errorf("%d checkpoints took %d rounds of proofs", len(results), proofs.rounds())
	}
}

func TestAWatchProvesAllWaitingMessagesInOneRound(t *testing.T) {
	t.Parallel()
	var proofs proofCounter
	var received atomic.Uint64
	// On the shared ledger, other tests' checkpoints could fill the messages that the watch reads ahead.
	config := configOf(t, ownDir(t), "hefei")
	writer := connect(t, config)
	client := connect(t, config, proofs.option(), onResponse(func(message any) {
		received.Store(message.(*munimentv1.WatchRecordsResponse).NextLeaf)
	}))
	start := must(writer.Submit(t.Context(), accesses(1)[0]))(t).Leaf
	last := start
	for entry, err := range client.Watch(within(t, patience), muniment.Query{From: start}) {
		if check(t, err); entry.Leaf == start {
			// While the loop is busy, 20 messages arrive, each with its own checkpoint.
			for _, record := range accesses(20) {
				last = must(writer.Submit(t.Context(), record))(t).Leaf
				eventually(t, "the record's message", func() bool { return received.Load() > last })
			}
		}
		if entry.Leaf == last {
			break
		}
	}
	if proofs.rounds() > 2 {
		t.Errorf("20 checkpoints took %d rounds of proofs", proofs.rounds())
	}
}

func TestOneWrongProofFailsItsRoundAndPinsNothing(t *testing.T) {
	t.Parallel()
	results := must(writers["Submit"](t.Context(), sharedClient(t), accesses(4)))(t)
	var checkpoints []*verify.Checkpoint
	for _, result := range results {
		checkpoints = append(checkpoints, result.Receipt.Checkpoint)
	}
	for _, wrong := range checkpoints[:3] {
		p := startProxy(t)
		p.set(rewrite("GetConsistencyProof", func(r *munimentv1.GetConsistencyProofResponse) {
			if r.FromSize == wrong.Size {
				r.Path[0][0] ^= 1
			}
		}))
		client := connect(t, p.config)
		check(t, client.Accept(t.Context(), checkpoints[0]))
		wantIs(t, client.Accept(t.Context(), checkpoints[1:]...), muniment.ErrForked)
		wantIs(t, client.Accept(t.Context(), checkpoints[1:]...), muniment.ErrForked)
	}
}
