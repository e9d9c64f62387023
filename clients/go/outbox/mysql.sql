-- Muniment's outbox, for MySQL 8.0.13 and later, and MariaDB. docs/clients/outbox.md describes its use.
CREATE TABLE muniment_outbox_rows (
    id              BIGINT NOT NULL AUTO_INCREMENT PRIMARY KEY,
    -- In UTC, whatever the time zone of the session. It is only for operators.
    created_at      DATETIME(3) NOT NULL DEFAULT (UTC_TIMESTAMP(3)),

    -- The service writes these. The record is a muniment.v1.Record in canonical form, without schema version,
    -- ledger ID, submitter and stream. With the random blind it fixes the digest by which the ledger knows the row.
    record          MEDIUMBLOB NOT NULL,
    blind           VARBINARY(16) NOT NULL CHECK (LENGTH(blind) = 16),
    kind            VARCHAR(64) NOT NULL,

    -- Relays write these.
    state           VARCHAR(16) NOT NULL DEFAULT 'waiting' CHECK (state IN ('waiting', 'sent', 'set_aside')),
    leaf            BIGINT,
    flags           TEXT,
    refusal         TEXT,
    submitter       VARCHAR(128),
    -- Other relays skip their turn until then. This saves work, and correctness does not depend on it.
    leased_until_ms BIGINT NOT NULL DEFAULT 0,

    UNIQUE KEY muniment_outbox_rows_blind (blind),
    KEY muniment_outbox_rows_queue (state, id)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4;
