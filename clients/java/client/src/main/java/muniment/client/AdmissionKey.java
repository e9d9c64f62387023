package muniment.client;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.time.Instant;
import muniment.verifier.Admission;
import org.bouncycastle.crypto.params.Ed25519PrivateKeyParameters;
import org.bouncycastle.crypto.util.PrivateKeyFactory;
import org.bouncycastle.math.ec.rfc8032.Ed25519;

/** The bound Ed25519 key with which the client signs writes for other bureaus' members. */
final class AdmissionKey {
  private final Ed25519PrivateKeyParameters key;

  private AdmissionKey(Ed25519PrivateKeyParameters key) {
    this.key = key;
  }

  static AdmissionKey of(Pem pem) {
    try {
      if (PrivateKeyFactory.createKey(pem.privateKeyInfo())
          instanceof Ed25519PrivateKeyParameters key) {
        return new AdmissionKey(key);
      }
    } catch (IOException | IllegalArgumentException e) {
      throw new ConfigurationException(pem.source() + " has an invalid key", e);
    }
    throw pem.invalid("the admission key is not Ed25519: create one with `muniment key bind`");
  }

  ByteString sign(Admission admission, Instant now) {
    return admission.sign(
        now, ByteString.copyFrom(key.generatePublicKey().getEncoded()), this::signature);
  }

  private ByteString signature(ByteString message) {
    byte[] signature = new byte[Ed25519.SIGNATURE_SIZE];
    key.sign(
        Ed25519.Algorithm.Ed25519, null, message.toByteArray(), 0, message.size(), signature, 0);
    return ByteString.copyFrom(signature);
  }
}
