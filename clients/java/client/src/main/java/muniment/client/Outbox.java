package muniment.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.InvalidProtocolBufferException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.Locale;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.RecordOuterClass.Time;

/**
 * Writes records to a ledger as part of a service's PostgreSQL transactions. The service calls
 * {@link #add} in its transaction, which does not need the ledger. An {@link OutboxRelay} appends
 * each committed row once, or sets it aside if the ledger refuses it. {@code
 * docs/clients/outbox.md} describes how to operate it.
 */
public final class Outbox {
  private Outbox() {}

  /** Returns the SQL that creates the tables and functions. Run it once, as a migration. */
  public static String schema() {
    try (InputStream in = Outbox.class.getResourceAsStream("outbox.sql")) {
      return new String(in.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Inserts a record in the connection's current transaction, and returns the id of its row. A
   * missing time means now.
   *
   * @throws RefusedException if the record has a stream, which the relay chooses, or if its text
   *     cannot be encoded
   */
  public static long add(Connection transaction, LedgerRecord record) throws SQLException {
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
    byte[] encoded = message.toByteArray();
    // Protocol Buffers encodes half of a surrogate pair as '?'.
    if (!decode(encoded).equals(message)) {
      throw new RefusedException(
          Reason.INVALID_RECORD, "a text has half of a surrogate pair: cut strings at code points");
    }
    try (PreparedStatement insert =
        transaction.prepareStatement(
            "INSERT INTO muniment_outbox (record, kind, occurred_at, historic)"
                + " VALUES (?, ?, to_timestamp(? / 1000.0), ?) RETURNING id")) {
      insert.setBytes(1, encoded);
      insert.setString(2, message.getBodyCase().name().toLowerCase(Locale.ROOT));
      insert.setLong(3, message.getOccurredAt().getFromMs());
      insert.setBoolean(4, message.getHistoric());
      try (ResultSet result = insert.executeQuery()) {
        result.next();
        return result.getLong(1);
      }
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
