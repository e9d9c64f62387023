// Package outbox writes records to a ledger as part of a service's PostgreSQL transactions.
//
// The service calls [Add] in its transaction, which does not need the ledger. A [Relay] appends each committed
// row once, or sets it aside if the ledger refuses it. The package works with any PostgreSQL driver of
// database/sql. docs/clients/outbox.md describes how to operate it.
package outbox

import (
	"bytes"
	"context"
	"database/sql"
	_ "embed"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// Schema creates the outbox's tables and functions. Run it once, as a migration. The Java library has the same.
//
//go:embed schema.sql
var Schema string

// A Transaction is usually a [*sql.Tx].
type Transaction interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// Add inserts a record into the outbox, and returns the ID of its row. A missing OccurredAt means now. The record
// must have no stream, because the relay chooses one.
func Add(ctx context.Context, tx Transaction, record muniment.Record) (id int64, err error) {
	if record.Stream != "" {
		return 0, fmt.Errorf("outbox: %w: it has the stream %q: leave that to the relay",
			muniment.ErrInvalidRecord, record.Stream)
	}
	if record.OccurredAt.IsZero() && record.OccurredBefore.IsZero() {
		record.OccurredAt = time.Now()
	}
	message, encoded, err := encode(record)
	if err != nil {
		return 0, err
	}
	body := message.ProtoReflect()
	kind := body.WhichOneof(body.Descriptor().Oneofs().ByName("body")).Name()
	err = tx.QueryRowContext(ctx, `INSERT INTO muniment_outbox (record, kind, occurred_at, historic)
		VALUES ($1, $2, to_timestamp($3::bigint / 1000.0), $4) RETURNING id`,
		encoded, string(kind), record.OccurredAt.UnixMilli(), record.Historic).Scan(&id)
	if err != nil {
		return 0, fmt.Errorf("outbox: inserting a row: %w", err)
	}
	return id, nil
}

// encode returns a record without its stream, and the bytes that its row holds.
func encode(record muniment.Record) (*munimentv1.Record, []byte, error) {
	record.Stream, record.Sequence = "", 0
	message, err := record.Message()
	if err != nil {
		return nil, nil, err
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(message)
	if err != nil {
		return nil, nil, fmt.Errorf("outbox: %w: %w", muniment.ErrInvalidRecord, err)
	}
	return message, encoded, nil
}

// decode accepts only what encode returns. Other bytes would not be recognised in the ledger after a restore.
func decode(encoded []byte) (muniment.Record, error) {
	var message munimentv1.Record
	if proto.Unmarshal(encoded, &message) == nil {
		if record, err := muniment.RecordFromMessage(&message); err == nil {
			if _, again, err := encode(record); err == nil && bytes.Equal(again, encoded) {
				return record, nil
			}
		}
	}
	return muniment.Record{}, fmt.Errorf("%w: the row is damaged, or a newer library wrote it: upgrade the relay",
		muniment.ErrNotCanonical)
}
