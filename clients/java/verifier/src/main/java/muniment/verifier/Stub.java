package muniment.verifier;

import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.TAMPERED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import muniment.v1.VerdictOuterClass.Kind;

/** The 64 bytes that a leaf hash is computed from. Times are unsigned milliseconds. */
record Stub(
    int kind,
    int rules,
    int bits,
    int submitter,
    long acceptedAtMs,
    long verdict,
    long occurredAtMs,
    ByteString content) {
  static final int BYTES = 64;
  static final int CLASS_MAX = 4;
  static final int HISTORIC = 8;
  static final int CONFIDENTIAL = 16;
  static final int IMPRECISE = 32;

  /** Rows 9 and 10. */
  static Stub parse(ByteString bytes) throws InvalidEvidenceException {
    Step.STUB.require(bytes.size() == BYTES, MALFORMED, "the stub does not have 64 bytes");
    ByteBuffer in = bytes.asReadOnlyByteBuffer();
    int version = in.get();
    Step.STUB.require(version != 0, TAMPERED, "the stub has version 0");
    Step.STUB.require(version == 1, UNDECIDABLE, "the stub is of a later version");
    int kind = in.get() & 0xff;
    int rules = in.get() & 0xff;
    int bits = in.get() & 0xff;
    Step.STUB.require(
        (bits & 7) <= CLASS_MAX && bits < 64, UNDECIDABLE, "the stub has unknown bits");
    return new Stub(
        kind,
        rules,
        bits,
        in.getInt(),
        in.getLong(),
        in.getLong(),
        in.getLong(),
        ByteString.copyFrom(in));
  }

  boolean has(int bit) {
    return (bits & bit) != 0;
  }

  /** Returns whether the ledger wrote the record itself. */
  boolean isLedgers() {
    return kind >= Kind.KIND_DERIVED_VALUE;
  }
}
