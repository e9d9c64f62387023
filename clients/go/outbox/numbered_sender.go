package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/relayed"
)

const foundPageSize = 256

var errOtherOrigin = errors.New("outbox: the tables were restored or their settings changed while a batch was claimed")

// A numberedSender sends the rows of [Schema], which get positions in streams.
type numberedSender struct {
	relay     Relay
	submitter string
	table     numberedTable
	// client has the outbox's stream key, and is nil until the database has supplied that.
	client *muniment.Client
	prober relayed.Ledger
	fence  fence
	// The tables know all of their records from leaf clearFrom to the one before clearUntil.
	clearFrom, clearUntil uint64
}

func (s *numberedSender) open(ctx context.Context) error {
	streamKey, err := s.table.open(ctx, s.submitter)
	if err == nil {
		options := append(slices.Clone(s.relay.Options), muniment.WithStreamKey(streamKey))
		s.client, err = muniment.New(s.relay.Config, options...)
	}
	return err
}

func (s *numberedSender) close() {
	if s.client != nil {
		s.client.Close()
	}
}

func (s *numberedSender) step(ctx context.Context) (didWork bool, err error) {
	if s.client == nil {
		return true, s.open(ctx)
	}
	origin, err := s.table.origin(ctx)
	if err != nil {
		return false, err
	}
	switch s.fence.note(origin); {
	case !origin.isChecked:
		if isOpen, err := s.fence.isOpen(func() (uint64, error) { return flush(ctx, s.client) }); !isOpen {
			return false, err
		}
		return true, s.compare(ctx)
	case origin.isRestored:
		return true, s.table.requestCheck(ctx)
	}
	batch, err := s.table.claim(ctx)
	if err != nil || len(batch) == 0 {
		return false, err
	}
	if s.fence.ledgerTimeMs == 0 {
		ledgerTimeMs, err := flush(ctx, s.client)
		if err != nil {
			return false, err
		}
		s.fence.follow(ledgerTimeMs)
	}
	isBehind, err := s.isBehindLedger(ctx)
	switch {
	case err != nil:
		return false, err
	case isBehind:
		return true, s.table.requestCheck(ctx)
	}
	_, err = s.send(ctx, batch)
	return true, err
}

// send writes rows in order, up to the first one that is refused. It finds that one by halving the batch.
func (s *numberedSender) send(ctx context.Context, batch []numberedRow) (isComplete bool, err error) {
	results, err := s.submit(ctx, batch)
	switch {
	case err == nil:
		if err := s.table.sent(ctx, results); err != nil {
			return false, err
		}
		for i, r := range batch {
			s.relay.reportSent(r.id, results[i].Leaf)
		}
		return true, nil
	case errors.Is(err, muniment.ErrSequenceReused), errors.Is(err, muniment.ErrRequestIDReused):
		return false, errors.Join(err, s.table.requestCheck(ctx))
	case !isFaultOfRow(ctx, s.prober, err):
		return false, err
	case len(batch) == 1:
		return false, s.setAside(ctx, batch[0], err)
	}
	if isComplete, err = s.send(ctx, batch[:len(batch)/2]); err != nil || !isComplete {
		return false, err
	}
	return s.send(ctx, batch[len(batch)/2:])
}

func (s *numberedSender) submit(ctx context.Context, batch []numberedRow) (_ []written, err error) {
	records := make([]muniment.Record, len(batch))
	for i, r := range batch {
		if records[i], err = decode(r.record); err != nil {
			return nil, err
		}
		records[i].Stream, records[i].Sequence = s.table.prefix+strconv.Itoa(int(r.stream)), uint64(r.sequence)
	}
	results, err := s.write(ctx, records)
	if err != nil {
		return nil, err
	}
	all := make([]written, len(batch))
	for i, result := range results {
		all[i] = batch[i].writtenAs(records[i].OccurredAt, result.Leaf, result.Flags)
	}
	return all, nil
}

// write submits records, unless the tables are no longer those that gave them their positions.
func (s *numberedSender) write(ctx context.Context, records []muniment.Record) ([]muniment.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	for {
		deadline := s.fence.deadline()
		if origin, err := s.table.origin(ctx); err != nil || !s.fence.isSame(origin) {
			return nil, cmp.Or(err, errOtherOrigin)
		}
		results, err := s.client.SubmitBatch(ctx, records, deadline)
		if err == nil {
			s.fence.follow(uint64(results[len(results)-1].AcceptedAt.UnixMilli()))
		}
		// After an idle minute, the known time is too old.
		if !s.fence.follow(timeOfExpiry(err)) {
			return results, err
		}
	}
}

func (s *numberedSender) setAside(ctx context.Context, r numberedRow, reason error) error {
	if refusal, ok := errors.AsType[*muniment.RefusedError](reason); ok {
		reason = refusal
	}
	id, err := s.table.refused(ctx, r, reason.Error())
	if id.Valid {
		s.relay.reportSetAside(id.Int64, reason)
	}
	return err
}

// compare reports the outbox's records that the table may not know, because the database may have been restored.
func (s *numberedSender) compare(ctx context.Context) error {
	c, err := s.table.unchecked(ctx)
	if err != nil || c == nil || c.incarnation != s.fence.seen.incarnation {
		return err
	}
	var page []written
	for entry, err := range s.list(ctx, c.fromLeaf, c.acceptedFromMs) {
		if err != nil {
			return err
		}
		stream, isOurs, err := s.streamOf(entry)
		if err != nil {
			return err
		}
		if !isOurs {
			continue
		}
		if !entry.Proven {
			// Wait until it is cosigned. The next step lists it again.
			_, err := s.client.Receipt(ctx, entry.Leaf)
			return err
		}
		r := numberedRow{stream: stream, sequence: int64(entry.Record.Sequence)}
		if _, r.record, err = encode(*entry.Record); err != nil {
			return err
		}
		if page = append(page, r.writtenAs(entry.OccurredAt, entry.Leaf, entry.Flags)); len(page) == foundPageSize {
			if more, err := s.table.found(ctx, c, page, false); err != nil || !more {
				return err
			}
			page = nil
		}
	}
	_, err = s.table.found(ctx, c, page, true)
	return err
}

// isBehindLedger reports whether the ledger has a record of this outbox at a position that the tables take for
// free. The database cannot notice every restore by itself: a copy of its pages looks like the original.
//
// This only reads, and only for a claimed batch, so relays do not interrupt each other.
func (s *numberedSender) isBehindLedger(ctx context.Context) (bool, error) {
	fromLeaf, acceptedFromMs, err := s.table.unknownPart(ctx)
	if err != nil {
		return false, err
	}
	if fromLeaf < s.clearFrom || fromLeaf > s.clearUntil {
		s.clearUntil = fromLeaf
	}
	s.clearFrom = fromLeaf
	for entry, err := range s.list(ctx, s.clearUntil, acceptedFromMs) {
		if err != nil {
			return false, err
		}
		stream, isOurs, err := s.streamOf(entry)
		if err != nil {
			return false, err
		}
		if isOurs {
			if isKnown, err := s.table.isKnown(ctx, stream, entry.Record.Sequence); err != nil || !isKnown {
				return err == nil, err
			}
		}
		s.clearUntil = entry.Leaf + 1
	}
	return false, nil
}

func (s *numberedSender) list(
	ctx context.Context, fromLeaf uint64, acceptedFromMs int64,
) iter.Seq2[muniment.Entry, error] {
	return s.client.List(ctx, muniment.Query{
		From: fromLeaf, Submitter: &s.relay.Config.Bureau, Accepted: muniment.Period{From: time.UnixMilli(acceptedFromMs)},
	})
}

// streamOf returns the number of a record's stream, if that is one of this outbox.
func (s *numberedSender) streamOf(entry muniment.Entry) (stream int32, isOurs bool, err error) {
	if entry.Record == nil {
		return 0, false, fmt.Errorf("outbox: leaf %d is withheld: use a certificate of bureau %d",
			entry.Leaf, s.relay.Config.Bureau)
	}
	suffix, hasPrefix := strings.CutPrefix(entry.Record.Stream, s.table.prefix)
	number, err := strconv.ParseInt(suffix, 10, 32)
	return int32(number), hasPrefix && err == nil, nil
}
