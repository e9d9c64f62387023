package muniment.client;

import java.sql.SQLException;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;
import muniment.verifier.Verdict;
import org.bouncycastle.util.encoders.Hex;

/** Calls the functions of {@code outbox.sql}, which describes them. */
final class OutboxTable {
  private final OutboxSql sql;
  private final String prefix;
  private final byte[] streamKey;

  /** A claimed row. */
  record Row(int stream, long sequence, byte[] record) {
    String digest() {
      return Hex.toHexString(Outbox.sha256(record));
    }

    /** Returns the SQL type {@code muniment_outbox_written} as JSON. */
    String writtenAs(long occurredMs, long leaf, Verdict verdict) {
      StringJoiner flags = new StringJoiner(",");
      Outbox.flagNames(verdict).forEach(name -> flags.add("\"" + name + "\""));
      return String.format(
          Locale.ROOT,
          "{\"stream\":%d,\"sequence\":%d,\"digest\":\"%s\",\"occurred_ms\":%d,\"leaf\":%d,"
              + "\"flags\":[%s]}",
          stream,
          sequence,
          digest(),
          occurredMs,
          leaf,
          flags);
    }
  }

  /**
   * What tells one copy of the tables from another.
   *
   * @param database changes with a restart, a failover, a copy of the database's pages, and most
   *     logical restores
   * @param incarnation changes with a restart, every logical restore, and each change of the
   *     settings
   * @param isRestored whether there was a restart, a restore or a copy since the tables were
   *     compared with the ledger
   * @param isNew whether the tables were created within the last minute
   */
  record Origin(
      String database, String incarnation, boolean isRestored, boolean isChecked, boolean isNew) {}

  /** The part of the ledger that may have records which the table does not know. */
  record Check(String incarnation, long fromLeaf, Instant acceptedFrom) {}

  /**
   * A claimed batch, and what the tables knew of the ledger when its positions were valid.
   *
   * @param nextSequences by the stream's number
   * @param fromLeaf the leaf after the last one that the tables know
   * @param acceptedFrom a time before the outbox's first record
   */
  record Claim(
      List<Row> rows, Map<Integer, Long> nextSequences, long fromLeaf, Instant acceptedFrom) {
    boolean knows(Row written) {
      return written.sequence() < nextSequences.getOrDefault(written.stream(), 0L);
    }
  }

  private OutboxTable(OutboxSql sql, String prefix, byte[] streamKey) {
    this.sql = sql;
    this.prefix = prefix;
    this.streamKey = streamKey;
  }

  static OutboxTable open(OutboxSql sql, String submitter) throws SQLException {
    return sql.query(
            row -> new OutboxTable(sql, row.getString(1), row.getBytes(2)),
            "SELECT * FROM muniment_outbox_open(?)",
            submitter)
        .get(0);
  }

  String prefix() {
    return prefix;
  }

  byte[] streamKey() {
    return streamKey;
  }

  Origin origin() throws SQLException {
    // The age of an old row wraps around, and is then negative.
    List<Origin> origins =
        sql.query(
            row ->
                new Origin(
                    row.getString(1),
                    row.getString(2),
                    row.getBoolean(3),
                    row.getBoolean(4),
                    row.getBoolean(5)),
            "SELECT concat_ws('/', extract(epoch FROM pg_postmaster_start_time()), d.oid,"
                + " pg_relation_filenode(s.tableoid)), incarnation,"
                + " checked IS NOT NULL AND (checked <> incarnation"
                + " OR (age(d.xmin) & 4294967295) < (age(s.xmin) & 4294967295)),"
                + " checked IS NOT DISTINCT FROM incarnation,"
                + " created_at > now() - interval '1 minute'"
                + " FROM muniment_outbox_settings s,"
                + " muniment_outbox_incarnation(s.xmin) incarnation, pg_database d"
                + " WHERE d.datname = current_database()");
    if (origins.isEmpty()) {
      throw new SQLException("muniment_outbox_settings is empty: finish the restore");
    }
    return origins.get(0);
  }

  Optional<Check> unchecked() throws SQLException {
    return sql
        .query(
            row -> new Check(row.getString(1), row.getLong(2), Instant.ofEpochMilli(row.getLong(3))),
            "SELECT * FROM muniment_outbox_unchecked()")
        .stream()
        .findFirst();
  }

  void requestCheck() throws SQLException {
    call("UPDATE muniment_outbox_settings SET checked = NULL RETURNING true");
  }

  /** Returns whether to continue. */
  boolean found(Check check, List<String> written, boolean isEnd) throws SQLException {
    String statement = "SELECT muniment_outbox_found(?, ?, ?, ?)";
    return (Boolean) call(statement, prefix, check.incarnation(), toJson(written), isEnd);
  }

  Optional<Claim> claim() throws SQLException {
    Object claim = call("SELECT muniment_outbox_claim(?)::text", prefix);
    if (claim == null) {
      return Optional.empty();
    }
    // The streams are read first. If another relay corrects them afterwards, the ledger still shows
    // that these are out of date. If it did so before, it has taken the rows' positions back.
    List<long[]> streams =
        sql.query(
            row -> new long[] {row.getLong(1), row.getLong(2), row.getLong(3), row.getLong(4)},
            "SELECT number, next_sequence, coalesce(last_leaf + 1, 0),"
                + " (extract(epoch FROM created_at - interval '1 day') * 1000)::bigint"
                + " FROM muniment_outbox_streams, muniment_outbox_settings");
    List<Row> rows =
        sql.query(
            row -> new Row(row.getInt(1), row.getLong(2), row.getBytes(3)),
            "SELECT stream, sequence, record FROM muniment_outbox"
                + " WHERE state = 'sending' AND claim::text = ? ORDER BY stream, sequence",
            claim);
    if (streams.isEmpty() || rows.isEmpty()) {
      return Optional.empty();
    }
    Map<Integer, Long> nextSequences = new HashMap<>();
    long fromLeaf = 0;
    for (long[] stream : streams) {
      nextSequences.put((int) stream[0], stream[1]);
      fromLeaf = Math.max(fromLeaf, stream[2]);
    }
    Instant acceptedFrom = Instant.ofEpochMilli(streams.get(0)[3]);
    return Optional.of(new Claim(rows, nextSequences, fromLeaf, acceptedFrom));
  }

  void sent(List<String> written) throws SQLException {
    call("SELECT muniment_outbox_sent(?, ?)", prefix, toJson(written));
  }

  /** Returns the row's id, unless another relay was first. */
  Optional<Long> refused(Row row, String reason) throws SQLException {
    String statement = "SELECT muniment_outbox_refused(?, ?, ?, ?, ?)";
    return Optional.ofNullable(
        (Long) call(statement, prefix, row.stream(), row.sequence(), row.digest(), reason));
  }

  private static String toJson(List<String> written) {
    return "[" + String.join(",", written) + "]";
  }

  /** Runs a statement that returns one value, which may be null. */
  private Object call(String statement, Object... parameters) throws SQLException {
    return sql.query(row -> row.getObject(1), statement, parameters).get(0);
  }
}
