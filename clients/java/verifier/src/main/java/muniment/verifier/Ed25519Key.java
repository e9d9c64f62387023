package muniment.verifier;

import com.google.protobuf.ByteString;
import java.math.BigInteger;
import java.util.Optional;
import org.bouncycastle.crypto.digests.SHA512Digest;
import org.bouncycastle.math.ec.rfc8032.Ed25519;

/**
 * A public key that verifies without the cofactor, and rejects points of small order.
 *
 * <p>Bouncy Castle verifies with the cofactor. The two equations agree exactly if R + [k]A is in
 * the prime-order subgroup. For a key A in that subgroup, that depends on R alone.
 */
final class Ed25519Key {
  static final int KEY_BYTES = 32;
  static final int SIGNATURE_BYTES = 64;

  private static final int COFACTOR = 8;

  private final ByteString bytes;

  /** Null if the key is outside the prime-order subgroup. */
  private final Ed25519.PublicPoint point;

  private Ed25519Key(ByteString bytes) {
    this.bytes = bytes;
    this.point = Ed25519.validatePublicKeyFullExport(bytes.toByteArray(), 0);
  }

  /** Returns the key, unless it is not a canonical point or is of small order. */
  static Optional<Ed25519Key> of(ByteString bytes) {
    boolean valid =
        bytes.size() == KEY_BYTES && Ed25519.validatePublicKeyPartial(bytes.toByteArray(), 0);
    return valid ? Optional.of(new Ed25519Key(bytes)) : Optional.empty();
  }

  ByteString bytes() {
    return bytes;
  }

  boolean verifies(ByteString message, ByteString signature) {
    if (signature.size() != SIGNATURE_BYTES) {
      return false;
    }
    byte[] rs = signature.toByteArray();
    if (point == null) {
      return Ed25519.validatePublicKeyPartial(rs, 0)
          && Ed25519.verify(rs, 0, bytes.toByteArray(), 0, message.toByteArray(), 0, message.size())
          && torsionCancels(signature.substring(0, KEY_BYTES), message);
    }
    return Ed25519.verify(rs, 0, point, message.toByteArray(), 0, message.size())
        && Ed25519.validatePublicKeyFull(rs, 0);
  }

  /** Returns whether R + [k]A is in the prime-order subgroup, as [8]A always is. */
  private boolean torsionCancels(ByteString r, ByteString message) {
    byte[] input = r.concat(bytes).concat(message).toByteArray();
    SHA512Digest digest = new SHA512Digest();
    digest.update(input, 0, input.length);
    byte[] hash = new byte[digest.getDigestSize()];
    digest.doFinal(hash, 0);
    BigInteger k = EdwardsPoint.littleEndian(hash).mod(EdwardsPoint.ORDER);
    EdwardsPoint key = EdwardsPoint.decode(bytes.toByteArray());
    EdwardsPoint sum = EdwardsPoint.decode(r.toByteArray());
    for (int left = Math.floorMod(k.intValue(), COFACTOR); left > 0; left--) {
      sum = sum.plus(key);
    }
    return sum.isIdentity() || Ed25519.validatePublicKeyFull(sum.encode(), 0);
  }
}
