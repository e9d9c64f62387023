package muniment.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.InvalidProtocolBufferException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicBoolean;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.RecordOuterClass.Time;
import muniment.verifier.Flag;
import muniment.verifier.Verdict;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The outbox for PostgreSQL that numbers its rows in streams, in the table {@code muniment_outbox}.
 * New services use {@link OutboxDialect}. The service calls {@link #add} in its transaction, which
 * does not need the ledger. An {@link OutboxRelay} appends each committed row once, or sets it
 * aside if the ledger refuses it. {@code docs/clients/outbox.md} describes how to operate it.
 */
public final class Outbox {
  static final String AUTO_COMMIT =
      "the connection is in auto-commit mode, so the record would stay if the work that it reports"
          + " fails: add it in that work's transaction";

  private static final Logger LOG = LoggerFactory.getLogger(Outbox.class);
  private static final AtomicBoolean WARNED_OF_AUTO_COMMIT = new AtomicBoolean();

  private Outbox() {}

  /** Returns the SQL that creates the tables and functions. Run it once, as a migration. */
  public static String schema() {
    return resource("outbox.sql");
  }

  /**
   * Inserts a record in the connection's current transaction, and returns the id of its row. A
   * missing time means now. The first connection in auto-commit mode causes a warning.
   *
   * @throws RefusedException if the record is invalid or has a stream; nothing is inserted
   */
  public static long add(Connection transaction, LedgerRecord record) throws SQLException {
    Record message = prepare(record);
    if (transaction.getAutoCommit() && !WARNED_OF_AUTO_COMMIT.getAndSet(true)) {
      LOG.warn("Outbox.add: {}", AUTO_COMMIT);
    }
    try (PreparedStatement insert =
        transaction.prepareStatement(
            "INSERT INTO muniment_outbox (record, kind, occurred_at, historic)"
                + " VALUES (?, ?, to_timestamp(? / 1000.0), ?) RETURNING id")) {
      insert.setBytes(1, message.toByteArray());
      insert.setString(2, kindOf(message));
      insert.setLong(3, message.getOccurredAt().getFromMs());
      insert.setBoolean(4, message.getHistoric());
      try (ResultSet result = insert.executeQuery()) {
        result.next();
        return result.getLong(1);
      }
    }
  }

  static String resource(String name) {
    try (InputStream in = Outbox.class.getResourceAsStream(name)) {
      return new String(in.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Checks and completes a service's record, and returns what its row holds. */
  static Record prepare(LedgerRecord record) {
    Record message = record.toMessage();
    if (message.hasStream()) {
      throw new RefusedException(
          Reason.INVALID_RECORD,
          "it has the stream " + message.getStream().getId() + ": leave that to the relay");
    }
    if (!message.hasOccurredAt()) {
      Time now = Time.newBuilder().setFromMs(System.currentTimeMillis()).build();
      message = message.toBuilder().setOccurredAt(now).build();
    }
    message = asStored(message);
    LedgerRecord.fromMessage(message).validate();
    // Protocol Buffers encodes half of a surrogate pair as '?'.
    if (!decode(message.toByteArray()).equals(message)) {
      throw new RefusedException(
          Reason.INVALID_RECORD, "a text has half of a surrogate pair: cut strings at code points");
    }
    return message;
  }

  static String kindOf(Record record) {
    return record.getBodyCase().name().toLowerCase(Locale.ROOT);
  }

  /** Returns what a row's column {@code flags} lists. */
  static List<String> flagNames(Verdict verdict) {
    List<String> names = new ArrayList<>();
    long unknown = verdict.bits();
    for (Flag flag : verdict.flags()) {
      names.add(flag.name());
      unknown &= ~flag.mask();
    }
    for (; unknown != 0; unknown &= unknown - 1) {
      names.add("bit " + Long.numberOfTrailingZeros(unknown));
    }
    return names;
  }

  static byte[] sha256(byte[] bytes) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(bytes);
    } catch (NoSuchAlgorithmException e) {
      throw new ConfigurationException("this JVM cannot compute SHA-256", e);
    }
  }

  /** Returns what a record's row holds. */
  static Record asStored(Record record) {
    return Lists.sorted(record).toBuilder()
        .clearSchemaVersion()
        .clearLedgerId()
        .clearSubmitter()
        .clearStream()
        .build();
  }

  /**
   * Accepts only what {@link #add} stores. Other bytes would not be recognised in the ledger after
   * a restore.
   */
  static Record decode(byte[] encoded) {
    Record record;
    try {
      record = Record.parseFrom(encoded);
    } catch (InvalidProtocolBufferException e) {
      record = Record.getDefaultInstance();
    }
    if (record.getBodyCase() == Record.BodyCase.BODY_NOT_SET
        || !Arrays.equals(asStored(record).toByteArray(), encoded)) {
      throw new RefusedException(
          Reason.NOT_CANONICAL,
          "the row is damaged, or a newer library wrote it: upgrade the relay");
    }
    return record;
  }
}
