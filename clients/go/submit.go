package muniment

import (
	"context"
	"errors"
	"fmt"
	"slices"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/transport"
)

const (
	maxBatchRecords = 2048
	maxBatchBytes   = 1<<20 - 512
	// batchRecordOverhead is what each record counts towards maxBatchBytes, beyond its own bytes.
	batchRecordOverhead = 20
)

// The calls that write, as errors name them. Submit uses the gRPC method SubmitEach.
const (
	methodSubmit       = "Submit"
	methodSubmitBatch  = "SubmitBatch"
	methodSubmitStream = "SubmitStream"
)

// A SubmitOption changes a default of a write.
type SubmitOption func(*write)

// CommitOnly makes a write return once a majority of members has stored the record, without a receipt. It is
// much faster, but the result is not proven. [Client.Receipt] fetches a receipt later.
func CommitOnly() SubmitOption {
	return func(w *write) { w.commitOnly = true }
}

// A write is everything that is needed to send records again.
type write struct {
	method string
	submission
	commitOnly bool
	// condition is the size of [IfUnchangedSince], or nil.
	condition *uint64
	// mayBeWritten reports that an earlier attempt has an unknown outcome.
	mayBeWritten bool

	// ifAllowed and partOfPermit are set by the options of these names.
	ifAllowed, partOfPermit bool
	// isAbandoned marks a lost permit, which is resent only to learn its leaf.
	isAbandoned bool
}

func newWrite(method string, opts []SubmitOption) write {
	w := write{method: method}
	for _, opt := range opts {
		opt(&w)
	}
	return w
}

// unknown returns the error of a write that ended with err after an attempt that may have written.
func (w write) unknown(err error) error {
	if refusal, ok := err.(*RefusedError); ok && refusal.isOfContent() {
		return err
	}
	if isVerification(err) && !w.ifAllowed {
		return err
	}

	w.mayBeWritten = true
	return &UnknownOutcomeError{Records: len(w.records), Last: err, write: w}
}

// failed returns the error of a write that ended with err.
func (w write) failed(err error) error {
	// A permit must be repaired even if the response was not to be believed.
	if w.mayBeWritten || w.ifAllowed && isVerification(err) {
		return w.unknown(err)
	}
	return err
}

// Submit appends a record and returns it with its verified receipt. A record that breaks a rule, such as an
// access without an authorisation, is appended with flags; that is not an error.
//
// The package documentation lists the errors after which the record is or may be in the ledger.
func (c *Client) Submit(ctx context.Context, record Record, opts ...SubmitOption) (Result, error) {
	p, err := c.prepare(&record)
	if err != nil {
		return Result{}, fmt.Errorf("muniment: %w", err)
	}
	w := newWrite(methodSubmit, opts)
	w.submission = submission{w.newRequestID(&c.clock), []*prepared{p}}
	outcomes, err := c.submit(ctx, w)
	if err != nil {
		return Result{}, err
	}
	return outcomes[0].Result, outcomes[0].err
}

// SubmitBatch appends up to 2,048 records of about 1 MiB in total, as adjacent leaves. It returns one result
// for each record, in order, with its verified receipt.
//
// One malformed record fails the whole batch. If only some records fail, for example a decision that the
// ledger refuses, SubmitBatch returns the results together with a [*BatchError] that tells which.
func (c *Client) SubmitBatch(ctx context.Context, records []Record, opts ...SubmitOption) ([]Result, error) {
	if len(records) == 0 {
		return nil, nil
	}
	w := newWrite(methodSubmitBatch, opts)
	w.submission = submission{w.newRequestID(&c.clock), make([]*prepared, len(records))}
	size := 0
	for i := range records {
		p, err := c.prepare(&records[i])
		if err != nil {
			return nil, fmt.Errorf("muniment: record %d: %w", i, err)
		}
		if size += len(p.bytes) + batchRecordOverhead; size > maxBatchBytes || len(records) > maxBatchRecords {
			return nil, fmt.Errorf("muniment: %w: a batch of %d records exceeds the limit of %d records or 1 MiB: "+
				"split it, or use SubmitStream", ErrRecordTooLarge, len(records), maxBatchRecords)
		}
		p.position, w.records[i] = uint64(i), p
	}
	return resultsOf(c.submit(ctx, w))
}

// Resume completes a write whose outcome is unknown, without appending any record twice. It returns one
// result for each of the error's records, like [Client.SubmitBatch]. If it returns another
// [*UnknownOutcomeError], resume that one next.
func (c *Client) Resume(ctx context.Context, unknown *UnknownOutcomeError) ([]Result, error) {
	switch w := unknown.write; w.method {
	case methodSubmit, methodSubmitBatch:
		return resultsOf(c.submit(ctx, w))
	case methodSubmitStream:
		return c.resumeStream(ctx, w)
	}
	return nil, errors.New("muniment: Resume needs an error that a write returned")
}

func resultsOf(outcomes []outcome, err error) ([]Result, error) {
	if err != nil {
		return nil, err
	}
	results := make([]Result, len(outcomes))
	var errs []error
	for i, o := range outcomes {
		if results[i] = o.Result; o.err != nil {
			if errs == nil {
				errs = make([]error, len(outcomes))
			}
			errs[i] = o.err
		}
	}
	if errs != nil {
		return results, &BatchError{Errors: errs}
	}
	return results, nil
}

// submit runs a single write or a batch to its end.
func (c *Client) submit(ctx context.Context, w write) ([]outcome, error) {
	if !w.partOfPermit {
		if err := c.pending.add(w.method); err != nil {
			return nil, w.failed(err)
		}
		defer c.pending.done()
	}
	ctx, cancel := c.withDeadline(ctx)
	defer cancel()

	outcomes, err := c.send(ctx, &w)
	if refusal, ok := err.(*RefusedError); ok && refusal.isOfTime() {
		outcomes, err = c.sendMissing(ctx, &w, refusal)
	}
	if err != nil {
		return nil, w.failed(err)
	}

	label(outcomes, w.records)
	if w.ifAllowed {
		return c.completePermit(ctx, w, outcomes)
	}
	c.complete(ctx, outcomes, w.commitOnly)
	return outcomes, nil
}

// completePermit takes another bureau's acknowledgement only with a receipt. Without one the outcome is unknown, since
// even the leaf may be false, and a repair would then correct a record that was served.
func (c *Client) completePermit(ctx context.Context, w write, outcomes []outcome) ([]outcome, error) {
	isTrusted := c.trusted.sent(outcomes[0].from)
	c.complete(ctx, outcomes, w.commitOnly && isTrusted)

	switch err := outcomes[0].err.(type) {
	case nil, *RefusedError:
		return outcomes, nil
	case *NoReceiptError:
		if isTrusted {
			return outcomes, nil
		}
		return nil, w.unknown(err.Last)
	default:
		return nil, w.unknown(err)
	}
}

// sendMissing recovers from a request ID that is too far from the ledger's time. The ledger accepts no more
// attempts under that ID, so the records are looked up, and the missing ones get a new ID.
func (c *Client) sendMissing(ctx context.Context, w *write, refusal *RefusedError) ([]outcome, error) {
	outcomes, err := c.lookUpAll(ctx, refusal, w.records)
	if err != nil {
		return nil, err
	}
	if w.isAbandoned {
		return outcomes, nil
	}

	missing := *w
	missing.submission = submission{id: w.newRequestID(&c.clock)}
	missing.mayBeWritten = false
	for i, o := range outcomes {
		if o.err != nil {
			missing.records = append(missing.records, w.records[i])
		}
	}
	var sent []outcome
	switch len(missing.records) {
	case 0:
		return outcomes, nil
	case len(w.records):
		*w = missing
		return c.send(ctx, w)
	default:
		// The others were appended with the batch, so the ledger refused these. Submit them to learn why.
		if sent, err = c.send(ctx, &missing); err != nil && missing.mayBeWritten {
			err = missing.unknown(err)
		}
		if err != nil {
			sent = slices.Repeat([]outcome{{err: err}}, len(missing.records))
		}
	}
	for i := range outcomes {
		if outcomes[i].err != nil {
			outcomes[i], sent = sent[0], sent[1:]
		}
	}
	return outcomes, nil
}

// send makes the attempts of a single write or a batch, and updates w.mayBeWritten.
func (c *Client) send(ctx context.Context, w *write) (outcomes []outcome, err error) {
	retrier := c.writing(w.method)
	_, err = retrier.do(ctx, func(ctx context.Context, conn *transport.Conn) (err error) {
		if w.method == methodSubmit {
			outcomes, err = c.sendOne(ctx, conn, w)
		} else {
			outcomes, err = c.sendBatch(ctx, conn, w)
		}
		return err
	})
	w.mayBeWritten = w.mayBeWritten || retrier.mayHaveWritten
	if err == nil {
		c.followClock(outcomes)
	}
	return outcomes, err
}

func (c *Client) sendBatch(ctx context.Context, conn *transport.Conn, w *write) ([]outcome, error) {
	request := &munimentv1.SubmitBatchRequest{RequestId: w.id[:]}
	if c.signs(conn) {
		request.Admission = c.sign(w.submission)
	}
	request.Records = make([]*munimentv1.NewRecord, len(w.records))
	for i, record := range w.records {
		request.Records[i] = record.message()
	}
	var response munimentv1.SubmitBatchResponse
	if err := c.invoke(ctx, conn, w.method, request, &response); err != nil {
		return nil, err
	}
	from := origin{w.method, conn.Member.Address}
	if len(response.Results) != len(w.records) {
		return nil, from.invalid("there are %d results for %d records", len(response.Results), len(w.records))
	}
	outcomes := make([]outcome, len(w.records))
	for i, result := range response.Results {
		outcomes[i] = c.outcomeOf(from, w.records[i], result)
	}
	// The ledger reports a refused admission as the error of each record.
	if refusal, ok := outcomes[0].err.(*RefusedError); ok && refusal.is(ErrBadSignature, ErrExpired) {
		return nil, refusal
	}
	return outcomes, nil
}
