// Package outbox writes records to a ledger as part of a service's database transactions.
//
// The service calls the Add method of [MySQL] or [PostgreSQL] in its transaction, which does not need the ledger. A
// [Relay] appends each committed row once, or sets it aside if the ledger refuses it. The package works with any
// driver of database/sql. docs/clients/outbox.md describes how to operate it.
//
// [Schema] and [Add] are for the numbered outbox, an older set of tables for PostgreSQL.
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

// Schema creates the tables and functions of the numbered outbox. A new outbox should use [PostgreSQL] instead.
//
//go:embed schema.sql
var Schema string

var bodyOneof = new(munimentv1.Record).ProtoReflect().Descriptor().Oneofs().ByName("body")

// A Transaction is usually a [*sql.Tx].
type Transaction interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// Add is like [Table.Add], for the tables of [Schema].
func Add(ctx context.Context, tx Transaction, record muniment.Record) (id int64, err error) {
	kind, encoded, err := prepare(&record)
	if err != nil {
		return 0, err
	}
	err = tx.QueryRowContext(ctx, `INSERT INTO muniment_outbox (record, kind, occurred_at, historic)
		VALUES ($1, $2, to_timestamp($3::bigint / 1000.0), $4) RETURNING id`,
		encoded, kind, record.OccurredAt.UnixMilli(), record.Historic).Scan(&id)
	if err != nil {
		return 0, fmt.Errorf("outbox: inserting a row: %w", err)
	}
	return id, nil
}

// prepare dates a record that has no time, and returns the columns kind and record of its row.
func prepare(record *muniment.Record) (kind string, encoded []byte, err error) {
	if record.Stream != "" {
		return "", nil, fmt.Errorf("outbox: %w: it has the stream %q: remove it, because the relay prevents duplicates",
			muniment.ErrInvalidRecord, record.Stream)
	}
	if record.OccurredAt.IsZero() && record.OccurredBefore.IsZero() {
		record.OccurredAt = time.Now()
	}
	// A row that is refused later would let the service's work commit without its record.
	if err := record.Validate(); err != nil {
		return "", nil, err
	}
	message, encoded, err := encode(*record)
	if err != nil {
		return "", nil, err
	}
	return string(message.ProtoReflect().WhichOneof(bodyOneof).Name()), encoded, nil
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
