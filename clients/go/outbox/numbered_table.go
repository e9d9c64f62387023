package outbox

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"errors"
	"time"

	"muniment.example/muniment/verify"
)

// A numberedTable calls the functions of schema.sql, which describes them.
type numberedTable struct {
	db     *sql.DB
	prefix string
}

// A numberedRow is a claimed row of the outbox.
type numberedRow struct {
	id       int64
	stream   int32
	sequence int64
	record   []byte
}

// written is the SQL type muniment_outbox_written.
type written struct {
	Stream     int32    `json:"stream"`
	Sequence   int64    `json:"sequence"`
	Digest     string   `json:"digest"`
	OccurredMs int64    `json:"occurred_ms"`
	Leaf       uint64   `json:"leaf"`
	Flags      []string `json:"flags"`
}

func (r numberedRow) digest() string {
	digest := sha256.Sum256(r.record)
	return hex.EncodeToString(digest[:])
}

func (r numberedRow) writtenAs(occurredAt time.Time, leaf uint64, flags verify.Flags) written {
	w := written{r.stream, r.sequence, r.digest(), occurredAt.UnixMilli(), leaf, []string{}}
	for flag := range flags.All() {
		w.Flags = append(w.Flags, flag.Code())
	}
	return w
}

func toJSON(results []written) string {
	text, _ := json.Marshal(append([]written{}, results...)) // Numbers and strings cannot fail.
	return string(text)
}

// call runs a statement that returns one row, and scans that into the results.
func (t *numberedTable) call(ctx context.Context, query string, args []any, results ...any) error {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	return t.db.QueryRowContext(ctx, query, args...).Scan(results...)
}

func (t *numberedTable) open(ctx context.Context, submitter string) (streamKey []byte, err error) {
	err = t.call(ctx, "SELECT * FROM muniment_outbox_open($1)", []any{submitter}, &t.prefix, &streamKey)
	return streamKey, err
}

// An origin tells one copy of the tables from another.
type origin struct {
	// database changes with a restart, a failover, a copy of the database's pages, and most logical restores.
	database string
	// incarnation changes with a restart, every logical restore, and each change of the settings.
	incarnation string
	// isRestored reports a restart, a restore or a copy since the tables were compared with the ledger.
	isRestored bool
	isChecked  bool
	// isNew reports that the tables were created within the last minute.
	isNew bool
}

func (t *numberedTable) origin(ctx context.Context) (o origin, err error) {
	// The age of an old row wraps around, and is then negative.
	err = t.call(ctx, `SELECT
			concat_ws('/', extract(epoch FROM pg_postmaster_start_time()), d.oid, pg_relation_filenode(s.tableoid)),
			incarnation,
			checked IS NOT NULL AND (checked <> incarnation OR (age(d.xmin) & 4294967295) < (age(s.xmin) & 4294967295)),
			checked IS NOT DISTINCT FROM incarnation,
			created_at > now() - interval '1 minute'
		FROM muniment_outbox_settings s, muniment_outbox_incarnation(s.xmin) incarnation, pg_database d
		WHERE d.datname = current_database()`, nil, &o.database, &o.incarnation, &o.isRestored, &o.isChecked, &o.isNew)
	return o, err
}

// A check is the part of the ledger that may have records which the table does not know.
type check struct {
	incarnation    string
	fromLeaf       uint64
	acceptedFromMs int64
}

// unchecked returns nil if the table is current.
func (t *numberedTable) unchecked(ctx context.Context) (*check, error) {
	var c check
	err := t.call(ctx, "SELECT * FROM muniment_outbox_unchecked()", nil, &c.incarnation, &c.fromLeaf, &c.acceptedFromMs)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	return &c, err
}

// unknownPart returns what muniment_outbox_unchecked does, even if no check is due.
func (t *numberedTable) unknownPart(ctx context.Context) (fromLeaf uint64, acceptedFromMs int64, err error) {
	err = t.call(ctx, `SELECT (SELECT coalesce(max(last_leaf) + 1, 0) FROM muniment_outbox_streams),
		(extract(epoch FROM created_at - interval '1 day') * 1000)::bigint FROM muniment_outbox_settings`,
		nil, &fromLeaf, &acceptedFromMs)
	return fromLeaf, acceptedFromMs, err
}

func (t *numberedTable) isKnown(ctx context.Context, stream int32, sequence uint64) (isKnown bool, err error) {
	err = t.call(ctx, "SELECT EXISTS (SELECT FROM muniment_outbox_streams WHERE number = $1 AND next_sequence > $2)",
		[]any{stream, int64(sequence)}, &isKnown)
	return isKnown, err
}

func (t *numberedTable) requestCheck(ctx context.Context) error {
	return t.call(ctx, "UPDATE muniment_outbox_settings SET checked = NULL RETURNING true", nil, new(bool))
}

func (t *numberedTable) found(ctx context.Context, c *check, results []written, isEnd bool) (more bool, err error) {
	err = t.call(ctx, "SELECT muniment_outbox_found($1, $2, $3, $4)",
		[]any{t.prefix, c.incarnation, toJSON(results), isEnd}, &more)
	return more, err
}

func (t *numberedTable) claim(ctx context.Context) (batch []numberedRow, err error) {
	var claim sql.NullString
	if err := t.call(ctx, "SELECT muniment_outbox_claim($1)::text", []any{t.prefix}, &claim); err != nil || !claim.Valid {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	rows, err := t.db.QueryContext(ctx, `SELECT id, stream, sequence, record FROM muniment_outbox
		WHERE state = 'sending' AND claim::text = $1 ORDER BY stream, sequence`, claim.String)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var r numberedRow
		if err := rows.Scan(&r.id, &r.stream, &r.sequence, &r.record); err != nil {
			return nil, err
		}
		batch = append(batch, r)
	}
	return batch, rows.Err()
}

func (t *numberedTable) sent(ctx context.Context, results []written) error {
	return t.call(ctx, "SELECT muniment_outbox_sent($1, $2)", []any{t.prefix, toJSON(results)}, new(any))
}

func (t *numberedTable) refused(ctx context.Context, r numberedRow, reason string) (id sql.NullInt64, err error) {
	err = t.call(ctx, "SELECT muniment_outbox_refused($1, $2, $3, $4, $5)",
		[]any{t.prefix, r.stream, r.sequence, r.digest(), reason}, &id)
	return id, err
}
