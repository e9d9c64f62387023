package muniment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"
)

// The bounds of a stream's records without a result: half of those at which a member stops reading.
const (
	maxWindowRecords = 2048
	maxWindowBytes   = 2 << 20
)

// SubmitStream appends records in order, and yields one result for each, with its verified receipt. It sends
// ahead of the results, by a bounded number of records. After a failure it reconnects and resends what is
// unanswered, as long as there is progress within the client's timeout.
//
// For a high rate, give facts a Stream and a Sequence. The own member commits other records one at a time.
//
// It reads records on another goroutine, which ends when records next yields or returns.
//
// An error takes the place of the next record's result, and comes with that record's [Result.Position], Stream
// and Sequence. After a [*NoReceiptError] or [ErrSequenceReused], the stream goes on. Any other error ends it;
// after a refusal, no later record was appended.
//
// If you leave the loop early, or after a [*VerificationError], records beyond the last result may be in the
// ledger. Give records a Stream to make it safe to submit them again.
func (c *Client) SubmitStream(
	ctx context.Context, records iter.Seq[Record], opts ...SubmitOption,
) iter.Seq2[Result, error] {
	return func(yield func(Result, error) bool) {
		if err := c.pending.add(methodSubmitStream); err != nil {
			yield(Result{}, err)
			return
		}
		defer c.pending.done()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		source := make(chan sourced, maxMessageRecords)
		go c.feed(ctx, records, source)
		// Closing the client ends the source behind the records that it has already taken from the caller.
		stop := context.AfterFunc(c.pending.closing, func() {
			sourced{err: closedError(methodSubmitStream)}.sendTo(ctx, source)
		})
		defer stop()
		s := &stream{client: c, write: newWrite(methodSubmitStream, opts), source: source, yield: yield}
		if err := s.run(ctx); err != nil && err != errStopped {
			yield(s.nextTag().label(Result{}), err)
		}
	}
}

// sourced is the caller's next record. If it cannot be sent, err says why, and the record has only its tag.
// Without a record, it ends the source, and err is the stream's error, if any.
type sourced struct {
	record *prepared
	err    error
}

func (s sourced) sendTo(ctx context.Context, source chan<- sourced) {
	select {
	case source <- s:
	case <-ctx.Done():
	}
}

func (c *Client) feed(ctx context.Context, records iter.Seq[Record], source chan<- sourced) {
	var position uint64
	for record := range records {
		p, err := c.prepare(&record)
		if err != nil {
			err = fmt.Errorf("muniment: record %d: %w", position, err)
			p = &prepared{recordTag: recordTag{stream: record.Stream, sequence: record.Sequence}}
		}
		p.position = position
		sourced{p, err}.sendTo(ctx, source)
		if position++; err != nil || ctx.Err() != nil || c.pending.closing.Err() != nil {
			return
		}
	}
	sourced{}.sendTo(ctx, source)
}

// resumeStream sends the unanswered records of a stream again.
func (c *Client) resumeStream(ctx context.Context, w write) ([]Result, error) {
	if err := c.pending.add(w.method); err != nil {
		return nil, w.unknown(err)
	}
	defer c.pending.done()
	var outcomes []outcome
	s := &stream{client: c, write: w, inDoubt: len(w.records), yield: func(result Result, err error) bool {
		outcomes = append(outcomes, outcome{Result: result, err: err})
		return true
	}}
	// The stream may renew request IDs, and the caller's error keeps its own.
	s.records = nil
	for _, record := range w.records {
		s.records = append(s.records, new(*record))
	}
	err := s.run(ctx)
	if len(outcomes) == 0 {
		return nil, err
	}
	outcomes = append(outcomes, slices.Repeat([]outcome{{err: err}}, len(w.records)-len(outcomes))...)
	label(outcomes, w.records)
	return resultsOf(outcomes, nil)
}

// errStopped ends an iterator whose caller has left the loop.
var errStopped = errors.New("the caller stopped")

// A stream is one SubmitStream, over as many gRPC calls as it takes.
type stream struct {
	client *Client
	// write.records is the window: the records that were taken from the source and are not acknowledged.
	write
	windowBytes int
	// position counts the acknowledged records, and is the position of the window's first record.
	position uint64
	// sent and inDoubt count records from the start of the window: those that the current call has sent, and
	// those that a broken call may have written.
	sent, inDoubt int

	source <-chan sourced // Nil once it has ended.
	// final is the error to end with once the window is empty, and finalTag the record that it concerns.
	final    error
	finalTag recordTag
	prover   prover
	yield    func(Result, error) bool
	retrier  *retrier
	// deadline is when the stream gives up, unless there is progress.
	deadline time.Time
}

// nextTag identifies the record that follows the last result.
func (s *stream) nextTag() recordTag {
	switch {
	case len(s.records) > 0:
		return s.records[0].recordTag
	case s.final != nil:
		return s.finalTag
	}
	return recordTag{position: s.position}
}

func (s *stream) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx) // Stops the prover.
	defer cancel()
	s.prover = prover{client: s.client, commitOnly: s.commitOnly}
	s.retrier, s.deadline = s.client.writing(methodSubmitStream), time.Now().Add(s.client.timeout)
	for {
		if len(s.records) == 0 && s.source != nil {
			select {
			case next := <-s.source:
				s.take(next)
			case <-ctx.Done():
			case <-s.client.pool.Done():
			}
		}
		if len(s.records) == 0 {
			// The wait for the source also ends when ctx does, which must not look like success.
			return cmp.Or(s.final, s.retrier.checkOpen(ctx))
		}
		err := s.attempt(ctx)
		if err == errStopped || s.flush(ctx) == errStopped {
			return errStopped
		}
		if err != nil && s.inDoubt > 0 {
			return s.unknown(err)
		}
		if err != nil {
			return err
		}
	}
}

// take adds a record from the source to the window.
func (s *stream) take(next sourced) {
	if next.record == nil {
		s.source, s.final = nil, next.err
		s.finalTag = recordTag{position: s.position + uint64(len(s.records))}
		return
	}
	if next.err != nil {
		s.source, s.final, s.finalTag = nil, next.err, next.record.recordTag
		return
	}
	if len(s.records) == 0 {
		s.deadline = time.Now().Add(s.client.timeout)
	}
	next.record.id = s.newRequestID(&s.client.clock)
	s.records = append(s.records, next.record)
	s.windowBytes += len(next.record.bytes)
}

func (s *stream) hasRoom() bool {
	return s.source != nil && len(s.records)+s.prover.count < maxWindowRecords && s.windowBytes < maxWindowBytes
}

// attempt runs one call. It returns nil if the stream can go on.
func (s *stream) attempt(ctx context.Context) error {
	limited, cancel := context.WithDeadline(ctx, s.deadline)
	conn, err := s.retrier.next(limited)
	cancel()
	if err != nil {
		return err
	}
	if err = s.exchange(ctx, conn); err == nil || err == errStopped {
		return err
	}
	s.retrier.mayHaveWritten = false
	err = s.retrier.failed(ctx, conn, err)
	// Even a transient refusal concerns only one record, and the others of its message may be written.
	if s.retrier.mayHaveWritten || s.retrier.refusal != nil {
		s.inDoubt = max(s.inDoubt, s.sent)
	}
	if refusal, ok := err.(*RefusedError); ok {
		return s.refused(ctx, refusal)
	}
	return err
}

// refused handles a refusal that a plain retry would not change.
func (s *stream) refused(ctx context.Context, refusal *RefusedError) error {
	if refusal.isOfTime() && len(s.records) > 0 {
		return s.renew(ctx, refusal)
	}
	// A member refuses a signed message as a whole. The records before the malformed one are still due.
	position, _ := refusal.number("position")
	if refusal.isOfContent() && s.position < position && position < s.position+uint64(len(s.records)) {
		s.finalTag = s.records[position-s.position].recordTag
		s.records, s.source, s.final = s.records[:position-s.position], nil, refusal
		s.inDoubt = min(s.inDoubt, len(s.records))
		return nil
	}
	return refusal
}

// renew recovers from request IDs that are too far from the ledger's time: it delivers the records that are
// in the ledger already, and gives the missing ones new IDs.
func (s *stream) renew(ctx context.Context, refusal *RefusedError) error {
	limited, cancel := context.WithDeadline(ctx, s.deadline)
	defer cancel()
	outcomes, err := s.client.lookUpAll(limited, refusal, s.records)
	if err != nil {
		return err
	}
	refused, _ := refusal.number("position")
	found := len(outcomes)
	for i, o := range slices.Backward(outcomes) {
		if o.err == nil {
			continue
		}
		if found = i; s.position+uint64(i) == refused || s.client.clock.hasExpired(s.records[i].id) {
			s.records[i].id = s.newRequestID(&s.client.clock)
		}
	}
	if found > 0 {
		s.acknowledge(ctx, outcomes[:found])
	}
	return nil
}

// acknowledge moves the first records of the window to the prover, with their outcomes.
func (s *stream) acknowledge(ctx context.Context, outcomes []outcome) {
	s.client.followClock(outcomes)
	label(outcomes, s.records)
	n := len(outcomes)
	for _, record := range s.records[:n] {
		s.windowBytes -= len(record.bytes)
	}
	clear(s.records[:n])
	s.records, s.position = s.records[n:], s.position+uint64(n)
	s.sent, s.inDoubt = max(s.sent-n, 0), max(s.inDoubt-n, 0)
	s.prover.add(ctx, outcomes)
	s.retrier.progressed()
	s.deadline = time.Now().Add(s.client.timeout)
}

// deliver yields the outcomes that the prover has completed. It returns nil or errStopped.
func (s *stream) deliver(ctx context.Context, outcomes []outcome) error {
	s.prover.advance(ctx, len(outcomes))
	for _, o := range outcomes {
		if !s.yield(o.Result, o.err) || isVerification(o.err) {
			return errStopped
		}
	}
	// The time that the caller took is not the member's.
	s.deadline = time.Now().Add(s.client.timeout)
	return nil
}

// flush yields the results of all acknowledged records. It returns nil or errStopped.
func (s *stream) flush(ctx context.Context) error {
	for s.prover.count > 0 {
		if err := s.deliver(ctx, <-s.prover.completed); err != nil {
			return err
		}
	}
	return nil
}
