package muniment_test

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/verify"
)

// unknownRevocation is a decision that the ledger refuses.
var unknownRevocation = muniment.Record{Body: muniment.AuthorisationRevoked{Authorisation: 1 << 40}}

func TestCommitOnlyResultsAreUnproven(t *testing.T) {
	t.Parallel()
	client := sharedClient(t)
	forEachWriter(t, func(t *testing.T, _ string, write writer) {
		result := must(write(t.Context(), client, accesses(1), muniment.CommitOnly()))(t)[0]
		if result.Proven || result.Receipt != nil {
			t.Errorf("got %+v", result)
		}
		if receipt := must(client.Receipt(t.Context(), result.Leaf))(t); receipt.Digest != result.Digest {
			t.Errorf("the receipt is of %v, not %v", receipt.Digest, result.Digest)
		}
	})
}

func TestAGeneratedBodyIsReadBackAsOne(t *testing.T) {
	t.Parallel()
	client, record := sharedClient(t), accesses(1)[0]
	target := must(client.Submit(t.Context(), record))(t)
	record.Body = muniment.Generated{
		Message: &munimentv1.Annotated{Target: &munimentv1.Leaf{Index: target.Leaf}, Note: "checked"},
	}
	entry := must(client.Get(t.Context(), must(client.Submit(t.Context(), record))(t).Leaf))(t)
	if note := entry.Record.Body.(muniment.Generated).Message.(*munimentv1.Annotated); note.Note != "checked" {
		t.Errorf("got %v", note)
	}
}

func TestABatchReportsWhichRecordsWereRefused(t *testing.T) {
	t.Parallel()
	results, err := sharedClient(t).SubmitBatch(t.Context(), slices.Insert(accesses(2), 1, unknownRevocation))
	errs := wantAs[*muniment.BatchError](t, err).Errors
	wantIs(t, errs[1], muniment.ErrDecisionRefused)
	if errs[0] != nil || errs[2] != nil || !results[0].Proven || results[1].Proven || !results[2].Proven {
		t.Errorf("got %+v and %v", results, errs)
	}
}

func TestABatchOverTheLimitsIsNotSent(t *testing.T) {
	t.Parallel()
	p := startProxy(t)
	large := muniment.Record{
		Body: muniment.CatalogueWithdrawn{DataSet: "catalogue:1", Reason: strings.Repeat("x", 2000)},
	}
	for _, records := range [][]muniment.Record{accesses(2049), slices.Repeat([]muniment.Record{large}, 600)} {
		_, err := connect(t, p.config).SubmitBatch(t.Context(), records)
		wantIs(t, err, muniment.ErrRecordTooLarge)
		if !strings.Contains(err.Error(), "SubmitStream") || p.count("SubmitBatch") > 0 {
			t.Errorf("got %v after %d calls", err, p.count("SubmitBatch"))
		}
	}
}

// streamEndsAtABadRecord checks that a stream appends the records before a bad one, and none after it.
func streamEndsAtABadRecord(t *testing.T, client *muniment.Client) {
	for reason, bad := range map[muniment.Reason]muniment.Record{
		muniment.ErrDecisionRefused:   unknownRevocation,
		muniment.ErrInvalidRecord:     {},
		muniment.ErrInvalidIdentifier: {Body: access("x").Body, Actor: access("x").Actor, Region: "no scheme"},
	} {
		good := accesses(10)
		results, err := writers["SubmitStream"](t.Context(), client, slices.Insert(slices.Clone(good), 5, bad))
		if wantIs(t, err, reason); len(results) != 5 {
			t.Errorf("%s: %d results", reason, len(results))
		}
		wantWritten(t, client, 1, good[:5]...)
		wantWritten(t, client, 0, good[5:]...)
	}
}

func TestAStreamEndsAtABadRecord(t *testing.T) {
	t.Parallel()
	streamEndsAtABadRecord(t, sharedClient(t))
}

func TestAResultSaysWhichRecordItBelongsTo(t *testing.T) {
	t.Parallel()
	client := sharedClient(t)
	for _, bad := range []muniment.Record{{}, {Body: access("x").Body, Actor: access("x").Actor, Region: "no scheme"}} {
		// The first row was sent earlier, so positions and sequence numbers differ.
		rows, name := append(accesses(4), bad), rand.Text()
		for i := range rows {
			rows[i].Stream, rows[i].Sequence, rows[i].OccurredAt = name, uint64(i), time.Now()
		}
		must(client.Submit(t.Context(), rows[0]))(t)
		var results []muniment.Result
		for result, err := range client.SubmitStream(t.Context(), slices.Values(rows[1:])) {
			if results = append(results, result); (err != nil) != (len(results) == 4) {
				t.Fatalf("result %d has the error %v", len(results), err)
			}
		}
		results = append(results, must(client.SubmitBatch(t.Context(), rows[1:4]))(t)...)
		for i, want := range []uint64{0, 1, 2, 3, 0, 1, 2} {
			if got := results[i]; got.Position != want || got.Stream != name || got.Sequence != want+1 {
				t.Errorf("got %+v, want position %d", got, want)
			}
		}
	}
}

func TestAStreamReadsABoundedNumberOfRecordsAhead(t *testing.T) {
	t.Parallel()
	// On the shared ledger, each test that reads the whole ledger would have to verify these records.
	dir := ownDir(t)
	p := startProxyOf(t, dir, configOf(t, dir, "hefei"), keyPair(t, dir, "hefei", "node"))
	p.set(hang)
	var taken atomic.Int64
	endless := func(yield func(muniment.Record) bool) {
		for yield(access(rand.Text())) {
			taken.Add(1)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		_, err := collect(connect(t, p.config).SubmitStream(ctx, endless))
		done <- err
	}()
	const bound = 2048 + 256 // The window, and the records that wait for it.
	eventually(t, "a full window", func() bool { return taken.Load() >= bound && p.count("SubmitStream") > 0 })
	time.Sleep(time.Second)
	got := taken.Load()
	cancel()
	if wantIs(t, <-done, context.Canceled); got != bound {
		t.Errorf("%d records were taken", got)
	}
}

func TestAnOutboxIsNeverAppendedTwice(t *testing.T) {
	t.Parallel()
	// The ledger remembers the content of a stream's last 256 records only.
	rows, name, now := accesses(300), rand.Text(), time.Now()
	for i := range rows {
		rows[i].Stream, rows[i].Sequence, rows[i].OccurredAt = name, uint64(i), now
	}
	first := must(sharedClient(t).SubmitBatch(t.Context(), rows, muniment.CommitOnly()))(t)
	forEachWriter(t, func(t *testing.T, _ string, write writer) {
		restarted := sharedClient(t)
		again := must(write(t.Context(), restarted, slices.Concat(rows[:2], rows[298:])))(t)
		for i, want := range slices.Concat(first[:2], first[298:]) {
			if got := again[i]; !got.Duplicate || !got.Proven || got.Leaf != want.Leaf || got.Flags.Has(verify.S02) ||
				got.Stream != name || got.Sequence != want.Sequence {
				t.Errorf("got %+v, want a duplicate of leaf %d", got, want.Leaf)
			}
		}
		changed := rows[0]
		changed.Region = "gbt2260:340100"
		_, err := write(t.Context(), restarted, []muniment.Record{changed})
		wantIs(t, err, muniment.ErrSequenceReused)
	})
	wantWritten(t, sharedClient(t), 1, rows...)
}

func TestAWrongClockIsCorrected(t *testing.T) {
	t.Parallel()
	client := sharedClient(t)
	forEachWriter(t, func(t *testing.T, _ string, write writer) {
		for _, skew := range []time.Duration{time.Hour, -time.Hour} {
			records := accesses(3)
			client.SkewClock(skew)
			if results := must(write(t.Context(), client, records))(t); len(results) != 3 || !results[2].Proven {
				t.Errorf("got %+v", results)
			}
			wantWritten(t, client, 1, records...)
		}
	})
}

func TestAnUnknownOutcomeIsResumedWithoutADuplicate(t *testing.T) {
	t.Parallel()
	forEachWriter(t, func(t *testing.T, method string, write writer) {
		// After ten minutes, the ledger no longer recognises the request ID.
		for _, age := range []time.Duration{0, 10 * time.Minute} {
			p, records := startProxy(t), accesses(1)
			client := connect(t, p.config)
			ctx, cancel := context.WithCancel(t.Context())
			p.set(func(_ context.Context, called string, response []byte) ([]byte, error) {
				if called == method && p.count(method) >= 3 {
					cancel()
				}
				return nil, status.Error(codes.Unavailable, "the response was lost")
			})
			_, err := write(ctx, client, records)
			cancel()
			unknown := wantAs[*muniment.UnknownOutcomeError](t, err)
			if wantIs(t, err, context.Canceled); unknown.Records != 1 || errors.Is(err, muniment.ErrUnavailable) {
				t.Errorf("got %v", err)
			}
			if p.set(nil); age > 0 {
				unknown.AgeRequestIDs(age)
			}
			if results := must(client.Resume(t.Context(), unknown))(t); !results[0].Duplicate || !results[0].Proven {
				t.Errorf("got %+v", results)
			}
			wantWritten(t, client, 1, records...)
		}
	})
}

func TestARecordWithoutAReceiptIsAnErrorThatHasItsLeaf(t *testing.T) {
	t.Parallel()
	forEachWriter(t, func(t *testing.T, _ string, write writer) {
		p, records := startProxy(t), accesses(1)
		client := connect(t, p.config)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		p.set(func(callCtx context.Context, called string, response []byte) ([]byte, error) {
			if called == "GetReceipt" {
				cancel()
				return hang(callCtx, called, response)
			}
			return rewrite("Submit", func(r *munimentv1.SubmitEachResponse) {
				if submitted := r.Results[0].GetSubmitted(); submitted != nil {
					submitted.Level, submitted.Receipt = munimentv1.Level_LEVEL_COMMITTED, nil
				}
			})(callCtx, called, response)
		})
		_, err := write(ctx, client, records)
		written := wantAs[*muniment.NoReceiptError](t, err).Result
		p.set(nil)
		receipt := must(client.Receipt(t.Context(), written.Leaf))(t)
		if written.Proven || receipt.Record.GetAccessExecuted().GetExchange() != exchangeOf(&records[0]) {
			t.Errorf("got %+v, whose receipt has %v", written, receipt.Record)
		}
	})
}
