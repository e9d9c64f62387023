package muniment

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/verify"
)

// maxParallelReads bounds the receipts, proofs and lookups that one call requests at a time. Divided by the
// round-trip time, it is the highest rate of receipts.
const maxParallelReads = 128

// A Result describes a record that is in the ledger.
type Result struct {
	// Leaf is the record's index in the ledger, by which other records cite it.
	Leaf       uint64
	AcceptedAt time.Time
	// Flags holds the rules that the record broke. It was appended all the same.
	Flags  verify.Flags
	Digest verify.Hash
	// Duplicate reports that an earlier call or attempt had already appended the record.
	Duplicate bool
	// Proven reports that Receipt proves the leaf, time, flags and digest. It is false with [CommitOnly]: the
	// result is then one member's statement, and Receipt is nil.
	Proven  bool
	Receipt *verify.Receipt

	// Position counts the records that were passed to the batch or stream before this one. Stream and Sequence
	// are those of the [Record]. A batch or stream also sets these three for a record that failed.
	Position uint64
	Stream   string
	Sequence uint64
}

// An outcome is what is known so far about one record of a write.
type outcome struct {
	Result
	err error
	// needsLookup marks a duplicate whose leaf the member did not report.
	needsLookup bool
	// receipt is the unverified receipt that came with the acknowledgement, if any.
	receipt []byte
	from    origin
}

// label tells each outcome which of the records it belongs to.
func label(outcomes []outcome, records []*prepared) {
	for i := range outcomes {
		outcomes[i].Result = records[i].label(outcomes[i].Result)
	}
}

// outcomeOf reads one result of a batch or a stream.
func (c *Client) outcomeOf(from origin, record *prepared, result *munimentv1.SubmitResult) outcome {
	if result.GetError() == nil {
		return c.acknowledged(from, record, result.GetSubmitted())
	}
	if refusal := from.refusal(status.FromProto(result.GetError())); refusal != nil {
		return outcome{err: refusal}
	}
	return outcome{err: from.invalid("the error of a record has no reason")}
}

func (c *Client) acknowledged(from origin, record *prepared, ack *munimentv1.SubmittedRecord) outcome {
	o := outcome{Result: Result{Digest: record.digest, Duplicate: ack.GetDuplicate()}, from: from}
	switch {
	case ack.GetDuplicate() && ack.LeafIndex == nil:
		o.needsLookup = true
	case ack.GetVerdict() == nil || ack.LeafIndex == nil:
		o.err = from.invalid("an acknowledgement has no leaf or no verdict")
	default:
		o.Leaf, o.AcceptedAt, o.Flags = *ack.LeafIndex, fromMillis(ack.AcceptedAtMs), verify.Flags(ack.Verdict.Bits)
		o.receipt = ack.Receipt
	}
	return o
}

// followClock learns the ledger's time from the last of the outcomes, if that was appended just now.
func (c *Client) followClock(outcomes []outcome) {
	if last := outcomes[len(outcomes)-1]; last.err == nil && !last.Duplicate {
		c.clock.follow(last.AcceptedAt)
	}
}

// lookUp finds a record by its digest. The outcome's error is [ErrNotFound] if it is not in the ledger.
func (c *Client) lookUp(ctx context.Context, digest verify.Hash) outcome {
	entry, err := c.GetByDigest(ctx, digest)
	if err != nil {
		return outcome{err: err}
	}
	return outcome{Result: Result{
		Leaf: entry.Leaf, AcceptedAt: entry.AcceptedAt, Flags: entry.Flags, Digest: digest, Duplicate: true,
	}}
}

// lookUpAll looks records up after a refusal for their time, and adopts the ledger's time from the refusal.
// It fails unless every record is either found or known to be missing.
func (c *Client) lookUpAll(ctx context.Context, refusal *RefusedError, records []*prepared) ([]outcome, error) {
	if ledgerTime, ok := refusal.number("ledger_time_ms"); ok {
		c.clock.follow(fromMillis(ledgerTime))
	}
	outcomes := make([]outcome, len(records))
	inParallel(len(records), func(i int) { outcomes[i] = c.lookUp(ctx, records[i].digest) })
	for _, o := range outcomes {
		if o.err != nil && !errors.Is(o.err, ErrNotFound) {
			return nil, o.err
		}
	}
	return outcomes, nil
}

// complete finds the leaves that are missing from the outcomes, and adds verified receipts if wanted. ctx must
// have a deadline.
//
// All receipts are fetched before any checkpoint is compared with the pin, so that the comparison takes one
// round trip and one write of the pin's file.
func (c *Client) complete(ctx context.Context, outcomes []outcome, commitOnly bool) {
	var open []*outcome
	for i := range outcomes {
		if o := &outcomes[i]; o.err == nil && (o.needsLookup || !commitOnly) {
			open = append(open, o)
		}
	}
	fetching := ctx
	if deadline, _ := ctx.Deadline(); len(open) > 1 && !commitOnly {
		// A receipt that never comes must leave time to prove the others.
		var cancel context.CancelFunc
		fetching, cancel = context.WithTimeout(ctx, time.Until(deadline)/10*9)
		defer cancel()
	}
	receipts := make([]*verify.Receipt, len(open))
	inParallel(len(open), func(i int) {
		o := open[i]
		if o.needsLookup {
			c.findLeaf(fetching, o)
		}
		if o.err == nil && !commitOnly {
			var err error
			if receipts[i], err = c.receiptOf(fetching, o); err != nil {
				o.lacksReceipt(err)
			}
		}
	})
	var offers []offer
	for i, receipt := range receipts {
		if receipt != nil {
			offers = append(offers, offer{receipt.Checkpoint, open[i].from})
		}
	}
	err := c.accept(ctx, offers...)
	for i, receipt := range receipts {
		switch {
		case receipt == nil:
		case err != nil:
			open[i].lacksReceipt(err)
		default:
			open[i].Proven, open[i].Receipt = true, receipt
		}
	}
}

// findLeaf completes the outcome of a duplicate whose leaf the member did not report.
func (c *Client) findLeaf(ctx context.Context, o *outcome) {
	found := c.lookUp(ctx, o.Digest)
	o.Result, o.err = recordTag{o.Position, o.Stream, o.Sequence}.label(found.Result), found.err
	if errors.Is(o.err, ErrNotFound) {
		o.err = fmt.Errorf("muniment: %w", ErrSequenceReused)
	}
}

// lacksReceipt sets the error of a record that is written but could not be proven.
func (o *outcome) lacksReceipt(err error) {
	if o.err = err; !isVerification(err) {
		o.err = &NoReceiptError{Result: o.Result, Last: err}
	}
}

// receiptOf returns the receipt of an outcome, whose checkpoint is not yet compared with the pin. The receipt
// must be of these very bytes, and confirm the result.
func (c *Client) receiptOf(ctx context.Context, o *outcome) (_ *verify.Receipt, err error) {
	if len(o.receipt) == 0 {
		if o.from, o.receipt, err = c.fetchReceipt(ctx, o.Leaf); err != nil {
			return nil, err
		}
	}
	receipt, err := c.verifyReceipt(ctx, o.from, o.Leaf, o.receipt)
	if err != nil {
		return nil, err
	}
	if receipt.Digest != o.Digest || receipt.Flags != o.Flags || !receipt.AcceptedAt.Equal(o.AcceptedAt) {
		return nil, o.from.invalid("the receipt of leaf %d is valid, but has another record, verdict or time", o.Leaf)
	}
	return receipt, nil
}

// inParallel calls work for 0 to n-1, on at most maxParallelReads goroutines, and waits for all.
func inParallel(n int, work func(i int)) {
	if n == 1 {
		work(0)
		return
	}
	var group sync.WaitGroup
	for first := range min(n, maxParallelReads) {
		group.Go(func() {
			for i := first; i < n; i += maxParallelReads {
				work(i)
			}
		})
	}
	group.Wait()
}
