package muniment.client;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.StringJoiner;
import javax.sql.DataSource;
import muniment.verifier.Flag;
import muniment.verifier.Verdict;
import org.bouncycastle.util.encoders.Hex;

/** Calls the functions of {@code outbox.sql}, which describes them. */
final class OutboxTable {
  /** Ends the wait for a connection that has gone silent. */
  private static final int NETWORK_TIMEOUT_MS = 60_000;

  private final DataSource database;
  private final String prefix;
  private final byte[] streamKey;

  /** A claimed row. */
  record Row(int stream, long sequence, byte[] record) {
    String digest() {
      try {
        return Hex.toHexString(MessageDigest.getInstance("SHA-256").digest(record));
      } catch (NoSuchAlgorithmException e) {
        throw new ConfigurationException("this JVM cannot compute SHA-256", e);
      }
    }

    /** Returns the SQL type {@code muniment_outbox_written} as JSON. */
    String writtenAs(long occurredMs, long leaf, Verdict verdict) {
      StringJoiner flags = new StringJoiner(",");
      long unknown = verdict.bits();
      for (Flag flag : verdict.flags()) {
        flags.add("\"" + flag.name() + "\"");
        unknown &= ~flag.mask();
      }
      for (; unknown != 0; unknown &= unknown - 1) {
        flags.add("\"bit " + Long.numberOfTrailingZeros(unknown) + "\"");
      }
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

  /** The part of the ledger that may have records which the table does not know. */
  record Check(String incarnation, long fromLeaf, Instant acceptedFrom) {}

  private interface Reader<T> {
    T read(ResultSet row) throws SQLException;
  }

  private OutboxTable(DataSource database, String prefix, byte[] streamKey) {
    this.database = database;
    this.prefix = prefix;
    this.streamKey = streamKey;
  }

  static OutboxTable open(DataSource database, String submitter) throws SQLException {
    Reader<OutboxTable> reader = row -> new OutboxTable(database, row.getString(1), row.getBytes(2));
    return query(database, reader, "SELECT * FROM muniment_outbox_open(?)", submitter).get(0);
  }

  String prefix() {
    return prefix;
  }

  byte[] streamKey() {
    return streamKey;
  }

  Optional<Check> unchecked() throws SQLException {
    Reader<Check> reader =
        row -> new Check(row.getString(1), row.getLong(2), Instant.ofEpochMilli(row.getLong(3)));
    return query(database, reader, "SELECT * FROM muniment_outbox_unchecked()").stream()
        .findFirst();
  }

  void requestCheck() throws SQLException {
    call("UPDATE muniment_outbox_settings SET checked = NULL RETURNING true");
  }

  /** Returns whether to continue. */
  boolean found(Check check, List<String> written, boolean isEnd) throws SQLException {
    String sql = "SELECT muniment_outbox_found(?, ?, ?, ?)";
    return (Boolean) call(sql, prefix, check.incarnation(), toJson(written), isEnd);
  }

  List<Row> claim() throws SQLException {
    Object claim = call("SELECT muniment_outbox_claim(?)::text", prefix);
    if (claim == null) {
      return List.of();
    }
    return query(
        database,
        row -> new Row(row.getInt(1), row.getLong(2), row.getBytes(3)),
        "SELECT stream, sequence, record FROM muniment_outbox"
            + " WHERE state = 'sending' AND claim::text = ? ORDER BY stream, sequence",
        claim);
  }

  void sent(List<String> written) throws SQLException {
    call("SELECT muniment_outbox_sent(?, ?)", prefix, toJson(written));
  }

  /** Returns the row's id, unless another relay was first. */
  Optional<Long> refused(Row row, String reason) throws SQLException {
    String sql = "SELECT muniment_outbox_refused(?, ?, ?, ?, ?)";
    return Optional.ofNullable(
        (Long) call(sql, prefix, row.stream(), row.sequence(), row.digest(), reason));
  }

  private static String toJson(List<String> written) {
    return "[" + String.join(",", written) + "]";
  }

  /** Runs a statement that returns one value, which may be null. */
  private Object call(String sql, Object... parameters) throws SQLException {
    return query(database, row -> row.getObject(1), sql, parameters).get(0);
  }

  private static <T> List<T> query(
      DataSource database, Reader<T> reader, String sql, Object... parameters) throws SQLException {
    try (Connection connection = database.getConnection()) {
      connection.setAutoCommit(true);
      connection.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MS);
      try (PreparedStatement statement = connection.prepareStatement(sql)) {
        for (int i = 0; i < parameters.length; i++) {
          statement.setObject(i + 1, parameters[i]);
        }
        List<T> rows = new ArrayList<>();
        try (ResultSet result = statement.executeQuery()) {
          while (result.next()) {
            rows.add(reader.read(result));
          }
        }
        return rows;
      }
    }
  }
}
