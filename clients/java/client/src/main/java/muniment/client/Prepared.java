package muniment.client;

import com.google.protobuf.ByteString;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.Submit.NewRecord;
import muniment.verifier.Suite;

/** A record with its final bytes and blind. Every try sends exactly these. */
final class Prepared {
  private final Record record;
  private final NewRecord encoded;
  private final Suite suite;
  private volatile ByteString digest;

  Prepared(Record record, NewRecord encoded, Suite suite) {
    this.record = record;
    this.encoded = encoded;
    this.suite = suite;
  }

  Record record() {
    return record;
  }

  NewRecord encoded() {
    return encoded;
  }

  int size() {
    return encoded.getRecord().size();
  }

  /** Returns the record digest. An unsigned write without a receipt never needs it. */
  ByteString digest() {
    if (digest == null) {
      digest = suite.recordDigest(encoded.getBlind(), encoded.getRecord());
    }
    return digest;
  }

  /** Returns whether the record is a fact, which the rules flag but never refuse. */
  boolean isFact() {
    return switch (record.getBodyCase()) {
      case ACCESS_EXECUTED,
              SUBJECTS_LISTED,
              DATA_DELIVERED,
              DELIVERY_ACKNOWLEDGED,
              LICENCE_USED,
              USAGE_REPORTED,
              DATA_DESTROYED,
              OBJECTION_RAISED,
              CORRECTED,
              ANNOTATED,
              SUBJECT_KEY_DESTROYED,
              LEDGER_READ,
              ANCHOR ->
          true;
      default -> false;
    };
  }
}
