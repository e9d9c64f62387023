package muniment_test

import (
	"bytes"
	"context"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/cluster"
)

// decoded returns a function that decodes a response and picks a part of it.
func decoded[M any, P interface {
	*M
	proto.Message
}](pick func(P) []byte) func([]byte) []byte {
	return func(response []byte) []byte {
		message := P(new(M))
		if proto.Unmarshal(response, message) != nil {
			return nil
		}
		return pick(message)
	}
}

// rewrite returns an interceptor that decodes the responses of one method and changes them.
func rewrite[M any, P interface {
	*M
	proto.Message
}](method string, change func(P)) interceptor {
	return func(_ context.Context, called string, response []byte) ([]byte, error) {
		message := P(new(M))
		if called != method || proto.Unmarshal(response, message) != nil {
			return response, nil
		}
		change(message)
		return proto.Marshal(message)
	}
}

func first[T any](values []T) (first T) {
	if len(values) > 0 {
		first = values[0]
	}
	return first
}

// calls returns every kind of call that has a verified response, for a ledger that has this leaf.
func calls(leaf uint64) map[string]func(context.Context, *muniment.Client) error {
	query := muniment.Query{From: leaf, Until: leaf + 2}
	all := map[string]func(context.Context, *muniment.Client) error{
		"GetRecord":     func(ctx context.Context, c *muniment.Client) error { return errorOf(c.Get(ctx, leaf)) },
		"GetReceipt":    func(ctx context.Context, c *muniment.Client) error { return errorOf(c.Receipt(ctx, leaf)) },
		"GetCheckpoint": func(ctx context.Context, c *muniment.Client) error { return errorOf(c.Checkpoint(ctx)) },
		"ListRecords": func(ctx context.Context, c *muniment.Client) error {
			return errorOf(collect(c.List(ctx, query)))
		},
		"WatchRecords": func(ctx context.Context, c *muniment.Client) error {
			return errorOf(collect(c.Watch(ctx, query)))
		},
	}
	for method, write := range writers {
		all[method] = func(ctx context.Context, c *muniment.Client) error { return errorOf(write(ctx, c, accesses(1))) }
	}
	return all
}

func errorOf[T any](_ T, err error) error { return err }

// cosignedLeaf returns the first of three leaves that Hefei's member knows to be cosigned.
func cosignedLeaf(t *testing.T) uint64 {
	return must(sharedClient(t).SubmitBatch(t.Context(), accesses(3)))(t)[0].Leaf
}

func TestOneChangedByteIsAVerificationErrorAndIsNotRetried(t *testing.T) {
	t.Parallel()
	type (
		get   = munimentv1.GetRecordResponse
		list  = munimentv1.ListRecordsResponse
		watch = munimentv1.WatchRecordsResponse
	)
	p, all := startProxy(t), calls(cosignedLeaf(t))
	id := connect(t, p.config).Trust().LedgerID()
	receipt := decoded(func(r *munimentv1.GetReceiptResponse) []byte { return r.Receipt })
	type change struct {
		call, method, what string
		// part finds the bytes whose middle one is changed.
		part func(response []byte) []byte
	}
	changes := []change{
		{"Submit", "Submit", "receipt", decoded(func(r *munimentv1.SubmitEachResponse) []byte {
			return r.Results[0].GetSubmitted().GetReceipt()
		})},
		{"SubmitBatch", "GetReceipt", "receipt", receipt},
		{"SubmitStream", "GetReceipt", "receipt", receipt},
		{"GetReceipt", "GetReceipt", "receipt", receipt},
		{"GetRecord", "GetRecord", "record", decoded(func(r *get) []byte { return r.Record.Content.Record })},
		{"GetRecord", "GetRecord", "stub", decoded(func(r *get) []byte { return r.Record.Stub })},
		{"GetRecord", "GetCheckpoint", "checkpoint", decoded(func(r *munimentv1.GetCheckpointResponse) []byte {
			return r.Checkpoint[:100]
		})},
		{"ListRecords", "ListRecords", "record", decoded(func(r *list) []byte { return r.Records[0].Content.Record })},
		{"ListRecords", "ListRecords", "multiproof", decoded(func(r *list) []byte { return r.Proof.Hashes[0] })},
		{"ListRecords", "ListRecords", "checkpoint", decoded(func(r *list) []byte { return r.Proof.Checkpoint[:100] })},
		{"WatchRecords", "WatchRecords", "stub", decoded(func(r *watch) []byte { return first(r.Records).GetStub() })},
		{"WatchRecords", "WatchRecords", "blind", decoded(func(r *watch) []byte {
			return first(r.Records).GetContent().GetBlind()
		})},
	}
	for method := range all {
		changes = append(changes,
			change{method, method, "ledger ID", func([]byte) []byte { return id[:] }},
			change{method, method, "first tag", func(response []byte) []byte { return response[:1] }})
	}
	for _, c := range changes {
		t.Run(c.call+"/"+c.what, func(t *testing.T) {
			// An election may cause retries before the changed response, but none may follow it.
			sent := func() int64 { return int64(p.count(c.method) + p.count(c.call)) }
			var sentBefore atomic.Int64
			p.set(func(_ context.Context, method string, response []byte) ([]byte, error) {
				if method != c.method {
					return response, nil
				}
				if part := c.part(response); len(part) > 0 {
					response[bytes.Index(response, part)+len(part)/2] ^= 4
					sentBefore.CompareAndSwap(0, sent())
				}
				return response, nil
			})
			failure := wantAs[*muniment.VerificationError](t, all[c.call](within(t, patience), connect(t, p.config)))
			if failure.Method != c.method || sent() != sentBefore.Load() {
				t.Errorf("%v after %d more calls", failure, sent()-sentBefore.Load())
			}
		})
	}
}

func TestAWellFormedLieIsAVerificationError(t *testing.T) {
	t.Parallel()
	p, leaf := startProxy(t), cosignedLeaf(t)
	other := must(sharedClient(t).Receipt(t.Context(), leaf+1))(t)
	wrongPath := rewrite("GetRecord", func(r *munimentv1.GetRecordResponse) { r.Proof.Path[0][0] ^= 1 })
	// The client asks for another path if the checkpoint has moved on.
	wrongLaterPath := rewrite("GetInclusionProof", func(r *munimentv1.GetInclusionProofResponse) {
		r.Proof.Path[0][0] ^= 1
	})
	for _, c := range []struct {
		call, what string
		intercept  interceptor
	}{
		{"Submit", "another record's leaf and receipt", rewrite("Submit", func(r *munimentv1.SubmitEachResponse) {
			if submitted := r.Results[0].GetSubmitted(); submitted != nil {
				submitted.LeafIndex, submitted.Receipt = &other.Index, other.Text
				submitted.AcceptedAtMs = uint64(other.AcceptedAt.UnixMilli())
			}
		})},
		{"Submit", "no result", rewrite("Submit", func(r *munimentv1.SubmitEachResponse) { r.Results = nil })},
		{"SubmitBatch", "no flags", rewrite("SubmitBatch", func(r *munimentv1.SubmitBatchResponse) {
			r.Results[0].GetSubmitted().Verdict = &munimentv1.Verdict{}
		})},
		{"SubmitStream", "another position", rewrite("SubmitStream", func(r *munimentv1.SubmitStreamResponse) {
			r.Position++
		})},
		{"GetReceipt", "another leaf", rewrite("GetReceipt", func(r *munimentv1.GetReceiptResponse) {
			r.Receipt = other.Text
		})},
		{"GetRecord", "a wrong path", func(ctx context.Context, method string, response []byte) ([]byte, error) {
			if method == "GetRecord" {
				return wrongPath(ctx, method, response)
			}
			return wrongLaterPath(ctx, method, response)
		}},
		{"ListRecords", "a gap", rewrite("ListRecords", func(r *munimentv1.ListRecordsResponse) {
			r.Records, r.Proof = r.Records[1:], nil
		})},
		{"ListRecords", "an early end", rewrite("ListRecords", func(r *munimentv1.ListRecordsResponse) {
			r.Records, r.Proof = r.Records[:1], nil
		})},
		{"WatchRecords", "no proof", rewrite("WatchRecords", func(r *munimentv1.WatchRecordsResponse) {
			r.Proof = nil
		})},
		{"WatchRecords", "a skipped leaf", rewrite("WatchRecords", func(r *munimentv1.WatchRecordsResponse) {
			r.NextLeaf++
		})},
	} {
		t.Run(c.call+"/"+c.what, func(t *testing.T) {
			p.set(c.intercept)
			wantAs[*muniment.VerificationError](t, calls(leaf)[c.call](within(t, patience), connect(t, p.config)))
		})
	}
}

// startRestorable starts a ledger of one member. After rollBack, it runs on the data that it had at the start.
func startRestorable(t *testing.T) (dir string, rollBack func()) {
	t.Helper()
	c, backup := cluster.New(t, 1), t.TempDir()
	data := c.File("hefei", "data")
	check(t, os.CopyFS(backup, os.DirFS(data)))
	c.Start(t, "hefei")
	return c.Dir, func() {
		c.Kill(t, "hefei")
		check(t, os.RemoveAll(data))
		check(t, os.CopyFS(data, os.DirFS(backup)))
		c.Start(t, "hefei")
	}
}

func TestARolledBackOrForkedLedgerContradictsThePin(t *testing.T) {
	t.Parallel()
	dir, rollBack := startRestorable(t)
	config := configOf(t, dir, "hefei")
	config.State = t.TempDir()
	running := connect(t, config)
	leaf := must(running.SubmitBatch(t.Context(), accesses(20)))(t)[10].Leaf

	rollBack()
	// One client has the pin in memory, and a new one reads it from the state directory.
	wantEvidence := func(cause error, methods ...string) {
		for _, client := range []*muniment.Client{running, connect(t, config)} {
			for _, method := range methods {
				err := calls(leaf)[method](within(t, patience), client)
				wantIs(t, wantAs[*muniment.VerificationError](t, err), cause)
			}
		}
	}
	wantEvidence(muniment.ErrRolledBack, "GetCheckpoint", "GetRecord", "ListRecords", "WatchRecords", "Submit")

	must(connect(t, configOf(t, dir, "hefei")).SubmitBatch(t.Context(), accesses(40)))(t)
	wantEvidence(muniment.ErrForked, "GetCheckpoint", "GetReceipt", "ListRecords", "WatchRecords", "Submit")

	pin := pinFile(config, running)
	check(t, os.WriteFile(pin, must(os.ReadFile(pin))(t)[1:], 0o600))
	if _, err := muniment.New(config); err == nil || !strings.Contains(err.Error(), pin) {
		t.Errorf("with a damaged pin: %v", err)
	}
}
