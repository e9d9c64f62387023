package outbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"muniment.example/muniment"
)

const (
	pollInterval  = 200 * time.Millisecond
	retryInterval = 2 * time.Second
	foundPageSize = 256
)

// A Relay sends the rows of an outbox to the ledger. Any number may run at once, in Go or in Java.
type Relay struct {
	// DB finds the tables of [Schema] through its search path.
	DB *sql.DB
	// Config and Options are for the relay's own client. It uses the outbox's stream key instead of theirs.
	Config  muniment.Config
	Options []muniment.Option
	// Log gets failures and rows that are set aside. The default is [slog.Default].
	Log *slog.Logger
}

// Run sends rows until ctx ends, and then returns nil. It returns an error only if it cannot create a client. It
// logs failures of the database and of the ledger, and tries again.
func (r Relay) Run(ctx context.Context) error {
	s := sender{table: table{db: r.DB}, bureau: r.Config.Bureau, log: cmp.Or(r.Log, slog.Default())}
	if s.bureau == 0 {
		return errors.New("outbox: the client has no bureau: set it in the context or in Config.Bureau")
	}
	// This client has no stream key yet. It shows a wrong configuration without waiting for the database.
	probe, err := muniment.New(r.Config, r.Options...)
	if err != nil {
		return err
	}
	ledgerID := probe.Trust().LedgerID()
	submitter := fmt.Sprintf("bureau %d of ledger %x", s.bureau, ledgerID[:])
	probe.Close()

	var streamKey []byte
	for streamKey, err = s.table.open(ctx, submitter); err != nil; streamKey, err = s.table.open(ctx, submitter) {
		if !s.pause(ctx, err) {
			return nil
		}
	}
	options := append(slices.Clone(r.Options), muniment.WithStreamKey(streamKey))
	if s.client, err = muniment.New(r.Config, options...); err != nil {
		return err
	}
	defer s.client.Close()
	for {
		if didWork, err := s.step(ctx); (err != nil || !didWork) && !s.pause(ctx, err) {
			return nil
		}
	}
}

// A sender is a running relay.
type sender struct {
	table  table
	client *muniment.Client
	bureau uint32
	log    *slog.Logger
}

// pause waits after an idle poll or an error, and reports whether to continue.
func (s *sender) pause(ctx context.Context, err error) bool {
	interval := pollInterval
	if err != nil && ctx.Err() == nil {
		s.log.Warn("the outbox relay failed, and will try again", "error", err)
		interval = retryInterval
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(interval):
		return true
	}
}

func (s *sender) step(ctx context.Context) (didWork bool, err error) {
	batch, err := s.table.claim(ctx)
	if err != nil {
		return false, err
	}
	if len(batch) > 0 {
		_, err = s.send(ctx, batch)
		return true, err
	}
	c, err := s.table.unchecked(ctx)
	if err != nil || c == nil {
		return false, err
	}
	return true, s.compare(ctx, c)
}

// send writes rows in order, up to the first one that is refused. It finds that one by halving the batch.
func (s *sender) send(ctx context.Context, batch []row) (isComplete bool, err error) {
	results, err := s.submit(ctx, batch)
	switch {
	case err == nil:
		return true, s.table.sent(ctx, results)
	case errors.Is(err, muniment.ErrSequenceReused), errors.Is(err, muniment.ErrRequestIDReused):
		return false, errors.Join(err, s.table.requestCheck(ctx))
	case !isFaultOfRow(err):
		return false, err
	case len(batch) == 1:
		return false, s.setAside(ctx, batch[0], err)
	}
	if isComplete, err = s.send(ctx, batch[:len(batch)/2]); err != nil || !isComplete {
		return false, err
	}
	return s.send(ctx, batch[len(batch)/2:])
}

func (s *sender) submit(ctx context.Context, batch []row) (_ []written, err error) {
	records := make([]muniment.Record, len(batch))
	for i, r := range batch {
		if records[i], err = decode(r.record); err != nil {
			return nil, err
		}
		records[i].Stream, records[i].Sequence = s.table.prefix+strconv.Itoa(int(r.stream)), uint64(r.sequence)
	}
	results, err := s.client.SubmitBatch(ctx, records)
	if err != nil {
		return nil, err
	}
	all := make([]written, len(batch))
	for i, result := range results {
		all[i] = batch[i].writtenAs(records[i].OccurredAt, result.Leaf, result.Flags)
	}
	return all, nil
}

func (s *sender) setAside(ctx context.Context, r row, reason error) error {
	if refusal, ok := errors.AsType[*muniment.RefusedError](reason); ok {
		reason = refusal
	}
	id, err := s.table.refused(ctx, r, reason.Error())
	if id.Valid {
		s.log.Error("the ledger refused a row of the outbox, which is set aside", "id", id.Int64, "reason", reason)
	}
	return err
}

// isFaultOfRow reports whether an error is a refusal that other rows would not get.
func isFaultOfRow(err error) bool {
	reason, _ := errors.AsType[muniment.Reason](err)
	switch reason {
	case muniment.ErrInvalidRecord, muniment.ErrInvalidIdentifier, muniment.ErrPersonalData, muniment.ErrNotCanonical,
		muniment.ErrRecordTooLarge, muniment.ErrDecisionRefused, muniment.ErrUnsafeMembershipChange:
		return true
	case muniment.ErrClientClock: // A decision is dated in the future.
		return strings.Contains(err.Error(), "occurred_at")
	case muniment.ErrNotPermitted: // Except for a certificate of another bureau, or of a node.
		return !strings.Contains(err.Error(), "record.submitter") && !strings.Contains(err.Error(), "this method")
	}
	return false
}

// compare reports the outbox's records that the table may not know, because the database may have been restored.
func (s *sender) compare(ctx context.Context, c *check) error {
	query := muniment.Query{
		From: c.fromLeaf, Submitter: &s.bureau, Accepted: muniment.Period{From: time.UnixMilli(c.acceptedFromMs)},
	}
	var page []written
	for entry, err := range s.client.List(ctx, query) {
		if err != nil {
			return err
		}
		if entry.Record == nil {
			return fmt.Errorf("outbox: leaf %d is withheld: use a certificate of bureau %d", entry.Leaf, s.bureau)
		}
		suffix, isOurs := strings.CutPrefix(entry.Record.Stream, s.table.prefix)
		stream, err := strconv.ParseInt(suffix, 10, 32)
		if !isOurs || err != nil {
			continue
		}
		if !entry.Proven {
			// Wait until it is cosigned. The next step lists it again.
			_, err := s.client.Receipt(ctx, entry.Leaf)
			return err
		}
		r := row{stream: int32(stream), sequence: int64(entry.Record.Sequence)}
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
	_, err := s.table.found(ctx, c, page, true)
	return err
}
