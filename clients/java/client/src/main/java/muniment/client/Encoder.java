package muniment.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.Submit.NewRecord;
import muniment.verifier.TrustFile;

/** Completes records, encodes them canonically, and makes blinds and request ids. Thread-safe. */
final class Encoder {
  static final int STREAM_KEY_BYTES = 32;

  private static final int SCHEMA_VERSION = 1;
  private static final int BLIND_BYTES = 16;
  private static final int RECORD_BYTES_MAX = 64 << 10;
  private static final long CLOCK_TOLERANCE_MS = 30_000;
  private static final String HMAC = "HmacSHA256";

  private final TrustFile trust;
  private final int bureau;

  /** Null if none is configured. */
  private final byte[] streamKey;

  private final SecureRandom random = new SecureRandom();
  private volatile long clockOffsetMs;

  Encoder(TrustFile trust, int bureau, byte[] streamKey) {
    this.trust = trust;
    this.bureau = bureau;
    this.streamKey = streamKey;
  }

  List<Prepared> prepare(List<LedgerRecord> records) {
    ByteString blinds = randomBytes(records.size() * BLIND_BYTES);
    List<Prepared> prepared = new ArrayList<>(records.size());
    for (LedgerRecord each : records) {
      Record record = complete(each.toMessage());
      ByteString bytes = record.toByteString();
      if (bytes.size() > RECORD_BYTES_MAX) {
        throw new RefusedException(
            Reason.RECORD_TOO_LARGE,
            "a record has "
                + bytes.size()
                + " bytes, and the limit is 64 KiB: store digests instead of content");
      }
      CanonicalForm.require(bytes);
      requireUnchangedText(record, bytes);
      int at = prepared.size() * BLIND_BYTES;
      ByteString blind =
          record.hasStream() ? streamBlind(bytes) : blinds.substring(at, at + BLIND_BYTES);
      prepared.add(
          new Prepared(
              record,
              NewRecord.newBuilder().setBlind(blind).setRecord(bytes).build(),
              trust.suite()));
    }
    return prepared;
  }

  /** Protocol Buffers encodes half of a surrogate pair as '?', which would change the record. */
  private static void requireUnchangedText(Record record, ByteString bytes) {
    try {
      if (bytes.toString(ISO_8859_1).indexOf('?') < 0 || Record.parseFrom(bytes).equals(record)) {
        return;
      }
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException("cannot parse a record that was just encoded", e);
    }
    throw new RefusedException(
        Reason.INVALID_RECORD,
        "a text in "
            + record.getBodyCase()
            + " or its envelope has half of a surrogate pair: cut strings at code points");
  }

  private Record complete(Record record) {
    Record.Builder complete = Lists.sorted(record).toBuilder();
    if (record.getSchemaVersion() == 0) {
      complete.setSchemaVersion(SCHEMA_VERSION);
    }
    if (record.getLedgerId().isEmpty()) {
      complete.setLedgerId(trust.ledgerId());
    }
    if (record.getSubmitter() == 0) {
      if (bureau == 0) {
        throw new ConfigurationException(
            "the client has no bureau number: set bureau in its context or builder");
      }
      complete.setSubmitter(bureau);
    }
    if (!record.hasOccurredAt()) {
      if (record.hasStream()) {
        throw new RefusedException(
            Reason.INVALID_RECORD,
            "a record of stream "
                + record.getStream().getId()
                + " has no time: set occurredAt from the stored"
                + " row, so that it is the same when the row is sent again");
      }
      complete.setOccurredAt(
          RecordOuterClass.Time.newBuilder().setFromMs(System.currentTimeMillis()));
    }
    return complete.build();
  }

  /**
   * Derives the blind from the bytes, so that another process makes the same record from the same
   * row.
   */
  ByteString streamBlind(ByteString record) {
    if (streamKey == null) {
      throw new ConfigurationException(
          "a record with a stream needs a stream key: create one with"
              + " `muniment context set NAME --stream-key FILE`, or set streamKey in the builder");
    }
    try {
      Mac mac = Mac.getInstance(HMAC);
      mac.init(new SecretKeySpec(streamKey, HMAC));
      mac.update("muniment/v1/stream-blind\0".getBytes(US_ASCII));
      return ByteString.copyFrom(mac.doFinal(record.toByteArray()), 0, BLIND_BYTES);
    } catch (GeneralSecurityException e) {
      throw new ConfigurationException("this JVM cannot compute " + HMAC, e);
    }
  }

  /** Returns a UUIDv7 (RFC 9562) of the ledger's time. */
  ByteString requestId() {
    byte[] id = new byte[16];
    random.nextBytes(id);
    ByteBuffer.wrap(id)
        .putLong(ledgerTime().toEpochMilli() << 16 | 0x7000 | (id[6] & 0x0f) << 8 | id[7] & 0xff);
    id[8] = (byte) (0x80 | id[8] & 0x3f);
    return ByteString.copyFrom(id);
  }

  /** Returns this machine's time, corrected if it is far from the ledger's. */
  Instant ledgerTime() {
    return Instant.ofEpochMilli(System.currentTimeMillis() + clockOffsetMs);
  }

  void followClock(long ledgerTimeMs) {
    long offset = ledgerTimeMs - System.currentTimeMillis();
    clockOffsetMs = Math.abs(offset) > CLOCK_TOLERANCE_MS ? offset : 0;
  }

  private ByteString randomBytes(int count) {
    byte[] bytes = new byte[count];
    random.nextBytes(bytes);
    return ByteString.copyFrom(bytes);
  }
}
