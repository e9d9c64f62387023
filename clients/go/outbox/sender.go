package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
	"muniment.example/muniment/internal/relayed"
)

const (
	// maxParallelCalls, divided by the time of a lookup and a write, is the highest rate of rows.
	maxParallelCalls = 500
	// maxListedGap is how many leaves between two rows are cheaper to list than to skip with another call.
	maxListedGap = 64
)

// A sender sends the rows of a [Table]. It stores nothing before it sends, so no restore can mislead it: the digest
// tells whether the ledger has a row, and the [window] keeps concurrent attempts from appending it twice.
type sender struct {
	relay  Relay
	queue  queue
	client *muniment.Client
	ledger relayed.Ledger
	// window is the latest that the ledger is known to have reached.
	window window
	// isBusy reports that the previous step sent a batch.
	isBusy bool
}

func (s *sender) step(ctx context.Context) (didWork bool, err error) {
	wasBusy := s.isBusy
	s.isBusy = false
	first, err := s.queue.firstLease(ctx)
	if err != nil || first.blind == nil || first.isHeld() {
		return false, err
	}
	// The check passes all waiting rows, which is too slow for each batch of a long backlog.
	if !wasBusy {
		if err := s.queue.checkSubmitter(ctx); err != nil {
			return false, err
		}
	}
	own, isTaken, err := s.queue.take(ctx, first)
	if err != nil || !isTaken {
		return false, err
	}
	defer s.queue.release(ctx, own)
	batch, err := s.queue.nextBatch(ctx)
	if err != nil {
		return false, err
	}
	err = s.send(ctx, batch)
	if later := windowOfExpiry(err); later > s.window {
		// The next step looks the rows up again, which it must do before it uses the new IDs.
		s.window, err = later, nil
	}
	err = errors.Join(err, s.finish(ctx, batch))
	s.isBusy = err == nil
	return true, err
}

// send finds or writes the rows, up to the first failure that is not a row's own.
func (s *sender) send(ctx context.Context, batch []*row) error {
	err := inParallel(batch, func(r *row) (err error) {
		r.leaf, r.isWritten, err = s.ledger.Find(ctx, r.Record)
		return err
	})
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(batch), func(r *row) bool { return r.isWritten })
	// Each decision takes a round trip, so a batch of them could outlast the lease.
	for started := time.Now(); len(missing) > 0 && time.Since(started) < leaseDuration/2; {
		// Consecutive facts go together. Any other row goes alone, because the ledger's state decides on it.
		count := slices.IndexFunc(missing, func(r *row) bool { return !r.isFact() })
		if count < 0 {
			count = len(missing)
		}
		count = max(count, 1)
		if err := inParallel(missing[:count], func(r *row) error { return s.submit(ctx, r) }); err != nil {
			return err
		}
		missing = missing[count:]
	}
	return nil
}

func (r *row) isFact() bool {
	var message munimentv1.Record
	if proto.Unmarshal(r.Bytes, &message) != nil || message.Body == nil {
		return false
	}
	return canonical.IsFact(muniment.Kind(message.ProtoReflect().WhichOneof(bodyOneof).Number()))
}

// submit makes a call for each row. A batch would need one request ID for rows that another relay may group
// differently, and a member commits the items of SubmitStream one by one unless they have a stream.
func (s *sender) submit(ctx context.Context, r *row) error {
	leaf, refusal := s.ledger.Submit(ctx, s.window.requestID(r.Blind), r.Record)
	if refusal == nil {
		r.leaf, r.isWritten = leaf, true
		return nil
	}
	if !isFaultOfRow(ctx, s.ledger, refusal) {
		return refusal
	}
	isChanged, err := s.queue.setAside(ctx, r, refusal)
	if isChanged {
		s.relay.reportSetAside(r.id, refusal)
	}
	return err
}

// finish proves the rows that are in the ledger, and marks them.
func (s *sender) finish(ctx context.Context, batch []*row) error {
	written := slices.DeleteFunc(slices.Clone(batch), func(r *row) bool { return !r.isWritten })
	if len(written) == 0 {
		return nil
	}
	slices.SortFunc(written, func(a, b *row) int { return cmp.Compare(a.leaf, b.leaf) })
	// This waits until all of them are cosigned.
	if _, err := s.client.Receipt(ctx, written[len(written)-1].leaf); err != nil {
		return err
	}
	var runs [][]*row
	for i, r := range written {
		if i == 0 || r.leaf-written[i-1].leaf > maxListedGap {
			runs = append(runs, nil)
		}
		runs[len(runs)-1] = append(runs[len(runs)-1], r)
	}
	if err := inParallel(runs, func(run []*row) error { return s.prove(ctx, run) }); err != nil {
		return err
	}
	if err := s.queue.markSent(ctx, written); err != nil {
		return err
	}
	for _, r := range written {
		s.relay.reportSent(r.id, r.leaf)
	}
	return nil
}

// prove sets the flags of rows that are sorted by their leaves. One proof covers a page of the list.
func (s *sender) prove(ctx context.Context, run []*row) error {
	query := muniment.Query{From: run[0].leaf, Until: run[len(run)-1].leaf + 1, Submitter: &s.relay.Config.Bureau}
	for entry, err := range s.client.List(ctx, query) {
		if err != nil {
			return err
		}
		r := run[0]
		if entry.Leaf != r.leaf || !entry.Proven || entry.Digest != s.ledger.Digest(r.Record) {
			continue
		}
		var codes []string
		for flag := range entry.Flags.All() {
			codes = append(codes, flag.Code())
		}
		if r.flags, run = strings.Join(codes, ","), run[1:]; len(run) == 0 {
			return nil
		}
	}
	return fmt.Errorf("outbox: a member reported row %d as leaf %d, but no checkpoint proves that: check the member",
		run[0].id, run[0].leaf)
}

// inParallel starts work on the items in their order, and starts no more after a failure. It returns the first one.
func inParallel[T any](items []T, work func(T) error) error {
	var (
		group   sync.WaitGroup
		next    atomic.Int64
		failure atomic.Pointer[error]
	)
	for range min(len(items), maxParallelCalls) {
		group.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(items)) && failure.Load() == nil; i = next.Add(1) - 1 {
				if err := work(items[i]); err != nil {
					failure.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	group.Wait()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}
