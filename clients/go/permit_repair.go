package muniment

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// A permit is lost if its record may be in the ledger, but its caller got an error and serves nothing. A repair finds
// that record, and corrects it as not served.

const (
	repairTimeout = 10 * time.Minute
	maxRepairs    = 1024
	repairReason  = "the service got no permit"
)

var errTooManyRepairs = errors.New("too many permits await their correction")

// lostPermit returns the caller's error for a lost permit.
func lostPermit(cause error) error {
	if isVerification(cause) {
		return cause
	}
	return fmt.Errorf("muniment: %w: %w", ErrPermitLost, cmp.Or(cause, ErrUnavailable))
}

// repairLater starts the repair of a record whose write ended with an [*UnknownOutcomeError] or a [*NoReceiptError].
func (p *permitter) repairLater(ctx context.Context, record Record, ending error) {
	// The caller may reuse these bytes once it has its error.
	record.Actor.Tag = bytes.Clone(record.Actor.Tag)
	record.Actor.Certificate = bytes.Clone(record.Actor.Certificate)

	access, _ := record.Body.(AccessExecuted)
	report := func(err error) {
		if err != nil {
			p.log.Error("a lost permit may stay in the ledger as served",
				"exchange", access.Exchange, "occurred_at", record.OccurredAt, "error", err)
		}
	}

	report(p.startRepair(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), repairTimeout)
		defer cancel()
		report(p.repair(ctx, record, ending))
	}))
}

func (p *permitter) repair(ctx context.Context, record Record, ending error) error {
	leaf, err := p.leafAfter(ctx, ending)
	if leaf == nil {
		return err
	}

	_, err = p.ledger.Submit(ctx, notServed(record, *leaf, repairReason), partOfPermit, CommitOnly())
	return err
}

// leafAfter returns the leaf of a lost permit. Without an error, nil means that the record is not in the ledger.
func (p *permitter) leafAfter(ctx context.Context, ending error) (*uint64, error) {
	if written, ok := ending.(*NoReceiptError); ok {
		return &written.Result.Leaf, nil
	}

	unknown := ending.(*UnknownOutcomeError)
	unknown.write.commitOnly = true
	unknown.write.isAbandoned = true

	results, err := p.ledger.Resume(ctx, unknown)
	if err == nil {
		return &results[0].Leaf, nil
	}
	if refusal, ok := errors.AsType[*RefusedError](err); ok && (refusal.isOfContent() || refusal.is(ErrNotFound)) {
		return nil, nil
	}
	return nil, err
}

// startRepair runs a repair in the background. Its permit must still be pending, so that Close waits for both.
func (c *Client) startRepair(repair func()) error {
	select {
	case c.repairs <- struct{}{}:
	default:
		return errTooManyRepairs
	}

	c.pending.extend()
	go func() {
		defer c.pending.done()
		repair()
		<-c.repairs
	}()
	return nil
}
