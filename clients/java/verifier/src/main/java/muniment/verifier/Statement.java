package muniment.verifier;

import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.List;
import muniment.v1.Answer.AnswerRecord;

/** States that exactly these leaves of a range match a question. Numbers are unsigned. */
record Statement(
    ByteString ledgerId,
    long size,
    ByteString root,
    ByteString questionDigest,
    long from,
    long until,
    long count,
    ByteString leavesDigest) {
  private static final int BYTES = 161;
  private static final int VERSION = 1;

  static Statement parse(ByteString bytes) throws InvalidEvidenceException {
    int version = bytes.isEmpty() ? 0 : bytes.byteAt(0) & 0xff;
    require(version <= VERSION, UNDECIDABLE, "a page is of a later version");
    require(
        version == VERSION && bytes.size() == BYTES,
        MALFORMED,
        "a page's statement is not 161 bytes of version 1");
    ByteBuffer in = bytes.substring(1).asReadOnlyByteBuffer();
    return new Statement(
        hash(in),
        in.getLong(),
        hash(in),
        hash(in),
        in.getLong(),
        in.getLong(),
        in.getLong(),
        hash(in));
  }

  /** Returns whether the records ascend within the range, and are the stated ones. */
  boolean names(Suite suite, List<AnswerRecord> records) {
    ByteBuffer indexes = ByteBuffer.allocate(records.size() * Long.BYTES);
    long lowest = from;
    for (AnswerRecord record : records) {
      long index = record.getLeafIndex();
      if (index < lowest || index >= until) {
        return false;
      }
      indexes.putLong(index);
      lowest = index + 1;
    }
    return count == records.size()
        && leavesDigest.equals(suite.labelled("leaves", ByteString.copyFrom(indexes.array())));
  }

  private static ByteString hash(ByteBuffer in) {
    return ByteString.copyFrom(in, Suite.HASH_BYTES);
  }
}
