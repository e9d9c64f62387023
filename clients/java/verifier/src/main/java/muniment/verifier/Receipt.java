package muniment.verifier;

import com.google.protobuf.ByteString;
import java.time.Instant;

/**
 * A verified receipt: proof that a quorum of bureaus signed a tree that contains a leaf. Immutable.
 */
public final class Receipt {
  private final ByteString text;
  private final Leaf leaf;
  private final Checkpoint checkpoint;
  private final long existedSeconds;
  private final boolean signedByClient;
  private final boolean ofOtherEpoch;

  Receipt(
      ByteString text,
      Leaf leaf,
      Checkpoint checkpoint,
      long existedSeconds,
      boolean signedByClient,
      boolean ofOtherEpoch) {
    this.text = text;
    this.leaf = leaf;
    this.checkpoint = checkpoint;
    this.existedSeconds = existedSeconds;
    this.signedByClient = signedByClient;
    this.ofOtherEpoch = ofOtherEpoch;
  }

  /** Returns the receipt's file. Keep it: verifying it again needs only the trust file. */
  public byte[] toByteArray() {
    return text.toByteArray();
  }

  /** Returns the leaf that the receipt proves. */
  public Leaf leaf() {
    return leaf;
  }

  /** Returns the checkpoint that covers the leaf. */
  public Checkpoint checkpoint() {
    return checkpoint;
  }

  /** Returns the second by whose end the record existed, according to the cosigners' clocks. */
  public Instant existedNoLaterThan() {
    return Instant.ofEpochSecond(Math.min(existedSeconds, Instant.MAX.getEpochSecond()));
  }

  /**
   * Returns whether a client signed for the record with a bound key, instead of its bureau's
   * member.
   */
  public boolean isSignedByClient() {
    return signedByClient;
  }

  /**
   * Returns whether the receipt depends on the keys of an epoch that has ended. Anyone who obtains
   * a quorum of those keys can forge such a receipt. Get a new trust file and a new receipt.
   */
  public boolean dependsOnOldKeys() {
    return ofOtherEpoch;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Receipt that && text.equals(that.text);
  }

  @Override
  public int hashCode() {
    return text.hashCode();
  }

  @Override
  public String toString() {
    return "receipt of " + leaf;
  }
}
