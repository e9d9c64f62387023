-- Muniment's outbox, for PostgreSQL 13 and later. docs/clients/outbox.md describes its use.
--
-- Relays call the functions below, each in a transaction of its own. Any relay may stop at any point, or
-- continue much later: a row's stream position is stored before it is sent, so the ledger appends it once.

CREATE TABLE muniment_outbox (
    id          bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    created_at  timestamptz NOT NULL DEFAULT now(),

    -- The service writes these. The record is a muniment.v1.Record in canonical form, without schema version,
    -- ledger ID, submitter and stream. The next three columns repeat its fields.
    record      bytea NOT NULL,
    kind        text NOT NULL,
    occurred_at timestamptz NOT NULL,
    historic    boolean NOT NULL,

    state       text NOT NULL DEFAULT 'waiting' CHECK (state IN ('waiting', 'sending', 'sent', 'set_aside')),
    leaf        bigint CHECK ((leaf IS NOT NULL) = (state = 'sent')),
    flags       text[],
    refusal     text,

    digest      bytea GENERATED ALWAYS AS (sha256(record)) STORED,
    stream      integer,
    sequence    bigint,
    -- How often the row was handed to a relay under this position, and the last time.
    attempts    integer NOT NULL DEFAULT 0,
    claim       uuid,
    claimed_at  timestamptz
);
CREATE INDEX muniment_outbox_queue ON muniment_outbox (state, id) WHERE state <> 'sent';
CREATE INDEX muniment_outbox_content ON muniment_outbox (digest) WHERE state <> 'sent';

-- What the ledger is known to have. It outlives the rows, so sent rows may be deleted.
CREATE TABLE muniment_outbox_streams (
    number        integer PRIMARY KEY,
    next_sequence bigint NOT NULL DEFAULT 0,
    -- The latest claimed time.
    clock         timestamptz NOT NULL DEFAULT '-infinity',
    last_leaf     bigint,
    used_at       timestamptz NOT NULL DEFAULT now(),
    is_closed     boolean NOT NULL DEFAULT false
);

-- Records of this outbox whose rows were lost in a restore.
CREATE TABLE muniment_outbox_orphans (
    leaf     bigint PRIMARY KEY,
    found_at timestamptz NOT NULL DEFAULT now()
);

CREATE TABLE muniment_outbox_settings (
    is_only_row    boolean PRIMARY KEY DEFAULT true CHECK (is_only_row),
    -- How long one relay has a batch to itself. This saves work; correctness does not depend on it.
    takeover_after interval NOT NULL DEFAULT '10 seconds',
    created_at     timestamptz NOT NULL DEFAULT now(),
    -- A stream's name is this prefix and its number. A run of digits could be refused as personal data.
    prefix         text NOT NULL
        DEFAULT 'outbox-' || translate(gen_random_uuid()::text, '0123456789-', 'ghijklmnop') || '-',
    stream_key     bytea NOT NULL DEFAULT sha256(uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid())),
    submitter      text,
    -- The incarnation in which the tables were last compared with the ledger.
    checked        text
);
INSERT INTO muniment_outbox_settings DEFAULT VALUES;

-- A physical restore or a failover changes the server's start time. A logical restore changes the ID of the
-- transaction that wrote the settings.
CREATE FUNCTION muniment_outbox_incarnation(written_by xid) RETURNS text LANGUAGE sql STABLE AS $$
    SELECT extract(epoch FROM pg_postmaster_start_time()) || '/' || written_by::text
$$;

-- Serialises the relays. Returns NULL if the tables are known to be current, or else the incarnation.
CREATE FUNCTION muniment_outbox_lock(relay_prefix text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    settings record;
BEGIN
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE 'the relay''s isolation level is %: set default_transaction_isolation of its role to read committed',
            current_setting('transaction_isolation');
    END IF;
    -- A position that is lost in a crash would be given to another row.
    IF current_setting('synchronous_commit') = 'off' THEN
        SET LOCAL synchronous_commit = on;
    END IF;
    -- This fails while pg_restore is loading the tables, because it creates a table's indexes afterwards.
    PERFORM 'muniment_outbox_queue'::regclass, 'muniment_outbox_streams_pkey'::regclass;
    SELECT prefix, checked, muniment_outbox_incarnation(xmin) AS incarnation INTO STRICT settings
        FROM muniment_outbox_settings FOR UPDATE;
    IF settings.prefix <> relay_prefix THEN
        RAISE 'the outbox % was replaced by %: restart the relay', relay_prefix, settings.prefix;
    END IF;
    RETURN nullif(settings.incarnation, settings.checked);
END $$;

-- Starts a relay. The first one binds the outbox to its ledger and bureau.
CREATE FUNCTION muniment_outbox_open(relay_submitter text, OUT prefix text, OUT stream_key bytea)
LANGUAGE plpgsql AS $$
DECLARE
    bound text;
BEGIN
    UPDATE muniment_outbox_settings SET submitter = relay_submitter WHERE submitter IS NULL;
    SELECT s.prefix, s.stream_key, s.submitter INTO STRICT prefix, stream_key, bound FROM muniment_outbox_settings s;
    IF bound <> relay_submitter THEN
        RAISE 'the outbox belongs to %, not to %: correct the relay''s context', bound, relay_submitter;
    END IF;
END $$;

-- Returns a row if the ledger may have records that the tables do not know. The relay then lists its bureau's
-- records, and passes those of this outbox to muniment_outbox_found.
CREATE FUNCTION muniment_outbox_unchecked()
RETURNS TABLE (incarnation text, from_leaf bigint, accepted_from_ms bigint) LANGUAGE sql STABLE AS $$
    SELECT muniment_outbox_incarnation(xmin),
        (SELECT coalesce(max(last_leaf) + 1, 0) FROM muniment_outbox_streams),
        -- The margin is for the difference between the database's clock and the ledger's.
        (extract(epoch FROM created_at - interval '1 day') * 1000)::bigint
    FROM muniment_outbox_settings WHERE checked IS DISTINCT FROM muniment_outbox_incarnation(xmin)
$$;

-- Returns the rows of the next batch: either facts, or one other row. The ledger refuses a batch with a
-- malformed record as a whole, but appends the records after a refused decision, which would leave a gap.
CREATE FUNCTION muniment_outbox_next_batch() RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
    candidate record;
    batch bigint[] := '{}';
    bytes bigint := 0;
BEGIN
    FOR candidate IN
        SELECT id, length(record) AS size, stream IS NOT NULL OR kind NOT IN (
            'access_executed', 'subjects_listed', 'data_delivered', 'delivery_acknowledged', 'licence_used',
            'usage_reported', 'data_destroyed', 'annotated', 'ledger_read') AS goes_alone
        -- With a plain equality, the planner may follow the primary key through all sent rows.
        FROM muniment_outbox WHERE state = ANY ('{waiting}') ORDER BY state, id LIMIT 256 FOR NO KEY UPDATE
    LOOP
        bytes := bytes + candidate.size;
        EXIT WHEN batch <> '{}' AND (candidate.goes_alone OR bytes > 512 * 1024);
        batch := batch || candidate.id;
        EXIT WHEN candidate.goes_alone;
    END LOOP;
    RETURN batch;
END $$;

-- Gives positions to a batch. A fact that is dated more than 5 minutes before its predecessor gets flag T03, so
-- each row goes to the stream with the latest clock that allows it. That keeps earlier clocks for later rows.
CREATE FUNCTION muniment_outbox_number(batch bigint[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    streams_max CONSTANT integer := 512;
    streams muniment_outbox_streams[];
    chosen muniment_outbox_streams;
    slot integer;
    item record;
BEGIN
    -- The ledger forgets a stream a year after its last record.
    streams := ARRAY(
        SELECT s FROM muniment_outbox_streams s WHERE NOT is_closed AND used_at > now() - interval '300 days');
    FOR item IN
        SELECT id, occurred_at, historic FROM muniment_outbox WHERE id = ANY (batch) AND stream IS NULL
        ORDER BY occurred_at, id
    LOOP
        SELECT s.ordinality INTO slot FROM unnest(streams) WITH ORDINALITY s
            WHERE item.historic OR s.clock <= item.occurred_at + interval '5 minutes'
            ORDER BY s.clock DESC, s.number LIMIT 1;
        IF slot IS NULL AND cardinality(streams) < streams_max THEN
            INSERT INTO muniment_outbox_streams (number)
                SELECT coalesce(max(number) + 1, 0) FROM muniment_outbox_streams RETURNING * INTO chosen;
            streams := streams || chosen;
            slot := cardinality(streams);
        END IF;
        slot := coalesce(slot, 1);
        chosen := streams[slot];
        UPDATE muniment_outbox SET stream = chosen.number, sequence = chosen.next_sequence WHERE id = item.id;
        chosen.next_sequence := chosen.next_sequence + 1;
        chosen.clock := greatest(chosen.clock, item.occurred_at);
        streams[slot] := chosen;
    END LOOP;
END $$;

-- Takes back the positions of the batch that is being sent.
CREATE FUNCTION muniment_outbox_unnumber() RETURNS void LANGUAGE sql AS $$
    UPDATE muniment_outbox SET state = 'waiting', stream = NULL, sequence = NULL, attempts = 0
    WHERE state = 'sending' AND stream IN (SELECT number FROM muniment_outbox_streams WHERE NOT is_closed)
$$;

-- Claims the unfinished batch, or else a new one. Returns NULL if there is nothing to send. The relay reads the
-- rows with a second statement, so that it sends only committed positions, and never blocks another relay.
CREATE FUNCTION muniment_outbox_claim(relay_prefix text) RETURNS uuid LANGUAGE plpgsql AS $$
DECLARE
    batch bigint[];
    last_claimed_at timestamptz;
    new_claim uuid := gen_random_uuid();
BEGIN
    -- Polling an idle outbox writes nothing.
    IF NOT EXISTS (SELECT FROM muniment_outbox WHERE state = 'waiting' OR state = 'sending') THEN
        RETURN NULL;
    END IF;
    IF muniment_outbox_lock(relay_prefix) IS NOT NULL THEN
        RETURN NULL;
    END IF;
    SELECT array_agg(id), max(claimed_at) INTO batch, last_claimed_at FROM muniment_outbox WHERE state = 'sending';
    IF batch IS NULL THEN
        batch := muniment_outbox_next_batch();
        PERFORM muniment_outbox_number(batch);
    ELSIF clock_timestamp() - last_claimed_at BETWEEN '0' AND (SELECT takeover_after FROM muniment_outbox_settings) THEN
        RETURN NULL;
    END IF;
    UPDATE muniment_outbox
        SET state = 'sending', attempts = attempts + 1, claim = new_claim, claimed_at = clock_timestamp()
        WHERE id = ANY (batch);
    RETURN CASE WHEN FOUND THEN new_claim END;
END $$;

-- A record that the ledger has. The digest is the row's, in hexadecimal.
CREATE TYPE muniment_outbox_written AS (
    stream integer, sequence bigint, digest text, occurred_ms bigint, leaf bigint, flags text[]
);

-- Stores that the ledger has a record, and marks its row if there is one.
CREATE FUNCTION muniment_outbox_store(written muniment_outbox_written, row_id bigint) RETURNS void LANGUAGE sql AS $$
    UPDATE muniment_outbox
        SET state = 'sent', leaf = written.leaf, flags = written.flags, refusal = NULL, claim = NULL,
            stream = written.stream, sequence = written.sequence
        WHERE id = row_id;
    INSERT INTO muniment_outbox_streams AS s (number, next_sequence, clock, last_leaf)
        VALUES (written.stream, written.sequence + 1, to_timestamp(written.occurred_ms / 1000.0), written.leaf)
        ON CONFLICT (number) DO UPDATE SET next_sequence = greatest(s.next_sequence, excluded.next_sequence),
            clock = greatest(s.clock, excluded.clock), last_leaf = greatest(s.last_leaf, excluded.last_leaf),
            used_at = now();
$$;

-- Returns the row that has a record's content and position, unless it is marked as sent.
CREATE FUNCTION muniment_outbox_row(written muniment_outbox_written) RETURNS bigint LANGUAGE sql STABLE AS $$
    SELECT id FROM muniment_outbox WHERE state <> 'sent' AND digest = decode(written.digest, 'hex')
        AND stream = written.stream AND sequence = written.sequence
$$;

CREATE FUNCTION muniment_outbox_is_known(written muniment_outbox_written) RETURNS boolean LANGUAGE sql STABLE AS $$
    SELECT EXISTS (
        SELECT FROM muniment_outbox_streams WHERE number = written.stream AND next_sequence > written.sequence)
$$;

-- Stores the results of a relay's write: a JSON array of muniment_outbox_written, in the order of sending.
-- Rows are not identified by their IDs, which a restore gives out again.
CREATE FUNCTION muniment_outbox_sent(relay_prefix text, results text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    written muniment_outbox_written;
    row_id bigint;
BEGIN
    -- The comparison with the ledger will find these records.
    IF muniment_outbox_lock(relay_prefix) IS NOT NULL THEN
        RETURN;
    END IF;
    FOR written IN SELECT * FROM json_populate_recordset(NULL::muniment_outbox_written, results::json) LOOP
        row_id := muniment_outbox_row(written);
        IF row_id IS NOT NULL THEN
            PERFORM muniment_outbox_store(written, row_id);
        ELSIF NOT muniment_outbox_is_known(written) THEN
            -- The relay claimed this batch before a restore.
            UPDATE muniment_outbox_settings SET checked = NULL;
            RETURN;
        END IF;
    END LOOP;
END $$;

-- Stores records that a relay found in the ledger, in the order of their leaves. Returns whether to continue.
CREATE FUNCTION muniment_outbox_found(relay_prefix text, incarnation text, results text, is_end boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
    written muniment_outbox_written;
    row_id bigint;
BEGIN
    -- Another relay finished first, or the database was restored again.
    IF muniment_outbox_lock(relay_prefix) IS DISTINCT FROM incarnation THEN
        RETURN false;
    END IF;
    FOR written IN SELECT * FROM json_populate_recordset(NULL::muniment_outbox_written, results::json) LOOP
        row_id := muniment_outbox_row(written);
        IF row_id IS NULL THEN
            CONTINUE WHEN muniment_outbox_is_known(written);
            -- The position was given out after the backup, so the stored ones are out of date.
            PERFORM muniment_outbox_unnumber();
            SELECT id INTO row_id FROM muniment_outbox
                WHERE state <> 'sent' AND digest = decode(written.digest, 'hex') ORDER BY state = 'set_aside', id;
        END IF;
        IF row_id IS NULL THEN
            INSERT INTO muniment_outbox_orphans (leaf) VALUES (written.leaf) ON CONFLICT DO NOTHING;
        END IF;
        PERFORM muniment_outbox_store(written, row_id);
    END LOOP;
    IF is_end THEN
        UPDATE muniment_outbox_settings SET checked = muniment_outbox_incarnation(pg_current_xact_id()::xid);
    END IF;
    RETURN NOT is_end;
END $$;

-- Sets a row aside. The relay has reported all rows before it in the batch. Returns the row's ID, or NULL if
-- another relay was first.
CREATE FUNCTION muniment_outbox_refused(
    relay_prefix text, row_stream integer, row_sequence bigint, row_digest text, reason text
) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    refused muniment_outbox;
BEGIN
    IF muniment_outbox_lock(relay_prefix) IS NOT NULL THEN
        RETURN NULL;
    END IF;
    UPDATE muniment_outbox SET state = 'set_aside', refusal = reason
        WHERE state = 'sending' AND stream = row_stream AND sequence = row_sequence
            AND digest = decode(row_digest, 'hex')
        RETURNING * INTO refused;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    PERFORM muniment_outbox_unnumber();
    IF refused.attempts = 1 THEN
        UPDATE muniment_outbox SET stream = NULL, sequence = NULL, attempts = 0 WHERE id = refused.id;
    ELSE
        -- Another attempt may still arrive, and may be judged differently. So the row keeps its position, as
        -- the last one of its stream.
        UPDATE muniment_outbox_streams SET is_closed = true WHERE number = row_stream;
        UPDATE muniment_outbox_settings SET checked = NULL;
    END IF;
    RETURN refused.id;
END $$;
