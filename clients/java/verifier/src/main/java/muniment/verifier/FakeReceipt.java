package muniment.verifier;

import com.google.protobuf.ByteString;
import java.time.Instant;
import java.util.Base64;
import muniment.v1.RecordOuterClass.Record;

/** Makes receipts for unit tests. They prove nothing, and every verifier rejects their text. */
public final class FakeReceipt {
  private static final ByteString NO_HASH = ByteString.copyFrom(new byte[Suite.HASH_BYTES]);

  private FakeReceipt() {}

  /** Returns the receipt of a record that is accepted now. Its submitter defaults to bureau 1. */
  public static Receipt of(long index, Record record, Verdict verdict) {
    Instant now = Instant.now();
    Record.Builder complete = record.toBuilder().setSubmitter(Math.max(record.getSubmitter(), 1));
    if (!record.hasOccurredAt()) {
      complete.getOccurredAtBuilder().setFromMs(now.toEpochMilli());
    }
    ByteString text =
        ByteString.copyFromUtf8("a fake receipt of leaf " + index + ", which proves nothing\n");
    ByteString digest = Suite.SHA256.recordDigest(text, record.toByteString());
    Stub stub =
        new Stub(
            record.getBodyCase().getNumber(),
            0,
            0,
            complete.getSubmitter(),
            now.toEpochMilli(),
            verdict.bits(),
            complete.getOccurredAt().getFromMs(),
            NO_HASH);
    Leaf leaf = new Leaf(index, digest, stub, digest, false, complete.build());
    return new Receipt(text, leaf, checkpoint(index + 1), now.getEpochSecond(), false, false);
  }

  /** Its origin is no ledger's, and its only signature line is too short to hold a signature. */
  private static Checkpoint checkpoint(long size) {
    String hash = Base64.getEncoder().encodeToString(NO_HASH.toByteArray());
    String body = "fake.invalid\n" + size + "\n" + hash + "\nmembers 0 " + hash + "\n";
    try {
      return Checkpoint.parse(ByteString.copyFromUtf8(body + "\n\u2014 fake.invalid AAAAAAAA\n"));
    } catch (InvalidEvidenceException e) {
      throw new IllegalArgumentException("no tree has the leaf " + (size - 1), e);
    }
  }
}
