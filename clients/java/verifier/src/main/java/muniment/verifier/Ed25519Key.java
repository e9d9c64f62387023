package muniment.verifier;

import com.google.protobuf.ByteString;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.Signature;
import java.security.spec.X509EncodedKeySpec;
import java.util.Optional;
import org.bouncycastle.math.ec.rfc8032.Ed25519;

/**
 * A public key that verifies without the cofactor, and rejects points of small order.
 *
 * <p>Bouncy Castle verifies with the cofactor. For a key in the prime-order subgroup, the two
 * equations agree exactly if R is in that subgroup too. Other keys use the JDK, which omits the
 * cofactor but is much slower.
 */
final class Ed25519Key {
  static final int KEY_BYTES = 32;
  static final int SIGNATURE_BYTES = 64;

  private static final ByteString X509_PREFIX = ByteString.fromHex("302a300506032b6570032100");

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
    if (point == null) {
      return verifiesWithJdk(message, signature);
    }
    byte[] rs = signature.toByteArray();
    return Ed25519.verify(rs, 0, point, message.toByteArray(), 0, message.size())
        && Ed25519.validatePublicKeyFull(rs, 0);
  }

  boolean verifiesWithJdk(ByteString message, ByteString signature) {
    byte[] rs = signature.toByteArray();
    try {
      X509EncodedKeySpec spec = new X509EncodedKeySpec(X509_PREFIX.concat(bytes).toByteArray());
      Signature verifier = Signature.getInstance("Ed25519");
      verifier.initVerify(KeyFactory.getInstance("Ed25519").generatePublic(spec));
      verifier.update(message.toByteArray());
      return Ed25519.validatePublicKeyPartial(rs, 0) && verifier.verify(rs);
    } catch (GeneralSecurityException e) {
      return false;
    }
  }
}
