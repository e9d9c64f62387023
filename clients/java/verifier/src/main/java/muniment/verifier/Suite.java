package muniment.verifier;

import com.google.protobuf.ByteString;
import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;
import muniment.v1.Answer.Question;
import org.bouncycastle.crypto.Digest;
import org.bouncycastle.crypto.digests.Blake3Digest;
import org.bouncycastle.crypto.digests.SHA256Digest;
import org.bouncycastle.crypto.digests.SM3Digest;

/** A ledger's hash function. Every digest has 32 bytes. */
public enum Suite {
  /** BLAKE3. */
  BLAKE3(Blake3Digest::new),
  /** SHA-256, with the trees of RFC 9162 and the notes of C2SP. */
  SHA256(SHA256Digest::new),
  /** SM3 (GB/T 32905). */
  SM3(SM3Digest::new);

  static final int HASH_BYTES = 32;

  private final Supplier<Digest> digests;

  Suite(Supplier<Digest> digests) {
    this.digests = digests;
  }

  static Optional<Suite> named(String name) {
    return Arrays.stream(values()).filter(suite -> suite.toString().equals(name)).findFirst();
  }

  /** Returns the digest that identifies a record with this blind and these canonical bytes. */
  public ByteString recordDigest(ByteString blind, ByteString record) {
    return labelled("record", blind, record);
  }

  /** Returns the digest by which the pages of an answer name their question. */
  public ByteString questionDigest(Question question) {
    return labelled("question", question.toByteString());
  }

  /** Returns the hash of {@code "muniment/v1/<label>" 00} followed by the parts. */
  ByteString labelled(String label, ByteString... parts) {
    return hash(ByteString.copyFromUtf8("muniment/v1/" + label + "\0"), parts);
  }

  ByteString hash(ByteString first, ByteString... rest) {
    Digest digest = digests.get();
    digest.update(first.toByteArray(), 0, first.size());
    return finish(digest, rest);
  }

  static ByteString finish(Digest digest, ByteString... parts) {
    for (ByteString part : parts) {
      digest.update(part.toByteArray(), 0, part.size());
    }
    byte[] hash = new byte[HASH_BYTES];
    digest.doFinal(hash, 0);
    return ByteString.copyFrom(hash);
  }

  /** Returns the suite's name in trust files and checkpoints. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
