package outbox

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"muniment.example/muniment/internal/relayed"
)

const (
	// statementTimeout ends the wait for a connection that has gone silent.
	statementTimeout = time.Minute
	leaseDuration    = 10 * time.Second
	maxBatchRows     = 2000
	maxBatchBytes    = 4 << 20
	// maxStatementRows keeps a list of blinds short enough for databases to use their index.
	maxStatementRows = 256
)

// A queue runs a relay's statements on muniment_outbox_rows, each in a transaction of its own. It identifies rows
// by their blinds, because a restore gives IDs out again.
type queue struct {
	db    *sql.DB
	table *Table
	// submitter names the relay's bureau and ledger.
	submitter string
}

// A row is a waiting row, and what a round has learned about it.
type row struct {
	id int64
	relayed.Record
	isWritten bool
	leaf      uint64
	// flags has the proven codes, separated by commas.
	flags string
}

// A lease on the first waiting row keeps other relays from doing the same work.
type lease struct {
	blind   []byte
	untilMs int64
}

// isHeld takes a lease from a clock that is far ahead for ended.
func (l lease) isHeld() bool {
	left := time.Until(time.UnixMilli(l.untilMs))
	return left > 0 && left <= leaseDuration
}

// query calls scan for each row of a result, until that returns false.
func (q queue) query(ctx context.Context, statement string, args []any, scan func(*sql.Rows) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	rows, err := q.db.QueryContext(ctx, q.table.bind(statement), args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if more, err := scan(rows); err != nil || !more {
			return err
		}
	}
	return rows.Err()
}

// update reports whether it changed a row.
func (q queue) update(ctx context.Context, assignments string, args ...any) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	result, err := q.db.ExecContext(ctx, q.table.bind("UPDATE "+q.table.updated+" SET "+assignments), args...)
	if err != nil {
		return false, err
	}
	count, err := result.RowsAffected()
	return count > 0, err
}

// With a plain equality, PostgreSQL may follow the primary key through all sent rows. No row has the second state.
const waitingInOrder = " FROM muniment_outbox_rows WHERE state IN ('waiting', '') ORDER BY state, id LIMIT "

// firstLease returns the lease of the first waiting row, whose blind is nil if no row waits.
func (q queue) firstLease(ctx context.Context) (first lease, err error) {
	err = q.query(ctx, "SELECT blind, leased_until_ms"+waitingInOrder+"1", nil, func(rows *sql.Rows) (bool, error) {
		return true, rows.Scan(&first.blind, &first.untilMs)
	})
	return first, err
}

// take replaces an ended lease, unless another relay was first.
func (q queue) take(ctx context.Context, ended lease) (own lease, isTaken bool, err error) {
	own = lease{ended.blind, time.Now().Add(leaseDuration).UnixMilli()}
	isTaken, err = q.update(ctx,
		"leased_until_ms = ?, submitter = ? WHERE blind = ? AND leased_until_ms = ? AND state = 'waiting'",
		own.untilMs, q.submitter, own.blind, ended.untilMs)
	return own, isTaken, err
}

// release also works while the relay stops, so that another one can continue at once.
func (q queue) release(ctx context.Context, own lease) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	// After a failure, the lease ends by itself.
	_, _ = q.update(ctx, "leased_until_ms = 0 WHERE blind = ? AND leased_until_ms = ?", own.blind, own.untilMs)
}

// checkSubmitter refuses a table that another bureau or ledger has used. Its rows would have other digests here,
// and so could be appended twice.
func (q queue) checkSubmitter(ctx context.Context) error {
	bound := q.submitter
	err := q.query(ctx, "SELECT submitter FROM muniment_outbox_rows WHERE submitter IS NOT NULL ORDER BY id DESC LIMIT 1",
		nil, func(rows *sql.Rows) (bool, error) { return true, rows.Scan(&bound) })
	if err == nil && bound != q.submitter {
		return fmt.Errorf("outbox: the outbox belongs to %s, not to %s: correct the relay's context", bound, q.submitter)
	}
	return err
}

// nextBatch starts at the first waiting row each time, because transactions do not commit in the order of their IDs.
func (q queue) nextBatch(ctx context.Context) (batch []*row, err error) {
	size := 0
	statement := fmt.Sprint("SELECT id, blind, record", waitingInOrder, maxBatchRows)
	err = q.query(ctx, statement, nil, func(rows *sql.Rows) (bool, error) {
		var blind []byte
		r := new(row)
		if err := rows.Scan(&r.id, &blind, &r.Bytes); err != nil {
			return false, err
		}
		if len(blind) != len(r.Blind) {
			return false, fmt.Errorf("outbox: row %d has a blind of %d bytes, not 16: delete the row", r.id, len(blind))
		}
		r.Blind = [16]byte(blind)
		batch, size = append(batch, r), size+len(r.Bytes)
		return size < maxBatchBytes, nil
	})
	return batch, err
}

// markSent also changes a row that is set aside, since another attempt may have been judged differently.
func (q queue) markSent(ctx context.Context, sent []*row) error {
	byFlags := map[string][]*row{}
	for _, r := range sent {
		byFlags[r.flags] = append(byFlags[r.flags], r)
	}
	for flags, alike := range byFlags {
		for chunk := range slices.Chunk(alike, maxStatementRows) {
			var leaves strings.Builder
			var blinds []any
			for _, r := range chunk {
				fmt.Fprintf(&leaves, " WHEN ? THEN %d", r.leaf)
				blinds = append(blinds, r.Blind[:])
			}
			_, err := q.update(ctx, "state = 'sent', refusal = NULL, submitter = ?, flags = ?, leaf = CASE blind"+
				leaves.String()+" END WHERE "+blindIn(len(chunk)), slices.Concat([]any{q.submitter, flags}, blinds, blinds)...)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// setAside returns false if another relay has finished the row.
func (q queue) setAside(ctx context.Context, r *row, reason error) (bool, error) {
	return q.update(ctx,
		"state = 'set_aside', refusal = ?, submitter = ?, leased_until_ms = 0 WHERE blind = ? AND state = 'waiting'",
		reason.Error(), q.submitter, r.Blind[:])
}

// withoutRows returns the leaves of the records that have no row, in any state.
func (q queue) withoutRows(ctx context.Context, records []relayed.Listed) (leaves []uint64, err error) {
	for chunk := range slices.Chunk(records, maxStatementRows) {
		var blinds []any
		for _, record := range chunk {
			blinds = append(blinds, record.Blind[:])
		}
		hasRow := map[string]bool{}
		statement := "SELECT blind FROM muniment_outbox_rows WHERE " + blindIn(len(chunk))
		err := q.query(ctx, statement, blinds, func(rows *sql.Rows) (bool, error) {
			var blind []byte
			err := rows.Scan(&blind)
			hasRow[string(blind)] = true
			return true, err
		})
		if err != nil {
			return nil, err
		}
		for _, record := range chunk {
			if !hasRow[string(record.Blind[:])] {
				leaves = append(leaves, record.Leaf)
			}
		}
	}
	return leaves, nil
}

func blindIn(count int) string { return "blind IN (?" + strings.Repeat(", ?", count-1) + ")" }
