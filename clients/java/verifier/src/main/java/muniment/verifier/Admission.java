package muniment.verifier;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * A signer's claim to a list of records, before it is signed. Client libraries use it to sign
 * writes.
 */
public final class Admission {
  /** The length of the statement without its signature. */
  static final int SIGNED_BYTES = 109;

  private final TrustFile trust;
  private final List<ByteString> digests = new ArrayList<>();
  private final List<ByteString> submissions = new ArrayList<>();

  /** Starts an empty admission for this ledger. */
  public Admission(TrustFile trust) {
    this.trust = trust;
  }

  /** Adds the records of one request id. */
  public Admission add(ByteString requestId, List<ByteString> recordDigests) {
    digests.addAll(recordDigests);
    ByteBuffer count = ByteBuffer.allocate(Integer.BYTES).putInt(recordDigests.size());
    submissions.add(requestId.concat(ByteString.copyFrom(count.flip())));
    return this;
  }

  /** Returns the signed admission. The signer returns the Ed25519 signature of its argument. */
  public ByteString sign(Instant signedAt, ByteString publicKey, UnaryOperator<ByteString> signer) {
    ByteString list = ByteString.copyFrom(submissions);
    ByteString rootAndKey = MerkleTree.admission(trust.suite()).root(digests).concat(publicKey);
    ByteString statement =
        head(signedAt, digests.size())
            .concat(trust.suite().labelled("submissions", list))
            .concat(rootAndKey);
    ByteString signature = signer.apply(signedMessage(trust, statement));
    return head(signedAt, submissions.size()).concat(list).concat(rootAndKey).concat(signature);
  }

  static ByteString signedMessage(TrustFile trust, ByteString statement) {
    return ByteString.copyFromUtf8("muniment/v1/admission\0" + trust.origin() + "\n")
        .concat(statement);
  }

  private static ByteString head(Instant signedAt, int count) {
    ByteBuffer head = ByteBuffer.allocate(1 + Long.BYTES + Integer.BYTES);
    return ByteString.copyFrom(
        head.put((byte) 1).putLong(signedAt.toEpochMilli()).putInt(count).flip());
  }
}
