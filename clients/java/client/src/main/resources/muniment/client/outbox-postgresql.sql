-- Muniment's outbox, for PostgreSQL 13 and later. docs/clients/outbox.md describes its use.
CREATE TABLE muniment_outbox_rows (
    id              bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    -- It is only for operators.
    created_at      timestamptz NOT NULL DEFAULT now(),

    -- The service writes these. The record is a muniment.v1.Record in canonical form, without schema version,
    -- ledger ID, submitter and stream. With the random blind it fixes the digest by which the ledger knows the row.
    record          bytea NOT NULL,
    blind           bytea NOT NULL UNIQUE CHECK (length(blind) = 16),
    kind            text NOT NULL,

    -- Relays write these.
    state           text NOT NULL DEFAULT 'waiting' CHECK (state IN ('waiting', 'sent', 'set_aside')),
    leaf            bigint,
    flags           text,
    refusal         text,
    submitter       text,
    -- Other relays skip their turn until then. This saves work, and correctness does not depend on it.
    leased_until_ms bigint NOT NULL DEFAULT 0
);
CREATE INDEX muniment_outbox_rows_queue ON muniment_outbox_rows (state, id);
