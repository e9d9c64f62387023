package muniment.verifier;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import com.google.protobuf.ByteString;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.MessageDigest;
import java.security.Signature;
import java.security.spec.X509EncodedKeySpec;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.bouncycastle.util.Arrays;
import org.bouncycastle.util.BigIntegers;
import org.junit.jupiter.api.Test;

/** Compares with the JDK, which verifies without the cofactor. */
final class Ed25519KeyTest {
  private static final EdwardsPoint BASE = point("58" + "66".repeat(31));
  private static final EdwardsPoint OF_ORDER_8 =
      point("26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05");
  private static final List<EdwardsPoint> TORSION =
      Stream.iterate(OF_ORDER_8, OF_ORDER_8::plus).limit(8).toList();

  @Test
  void agreesWithTheJdkForEveryTorsionOfKeyAndCommitment() throws GeneralSecurityException {
    ByteString message = ByteString.copyFromUtf8("message");
    int accepted = 0;
    for (EdwardsPoint keyTorsion : TORSION) {
      // The secret key is 2, and the nonce is 1.
      ByteString a = ByteString.copyFrom(BASE.plus(BASE).plus(keyTorsion).encode());
      Ed25519Key key = Ed25519Key.of(a).orElseThrow();
      for (EdwardsPoint torsion : TORSION) {
        ByteString r = ByteString.copyFrom(BASE.plus(torsion).encode());
        byte[] hash =
            MessageDigest.getInstance("SHA-512").digest(r.concat(a).concat(message).toByteArray());
        BigInteger s =
            EdwardsPoint.littleEndian(hash).shiftLeft(1).setBit(0).mod(EdwardsPoint.ORDER);
        boolean valid = jdkVerifies(a, message, signature(r, s));
        assertEquals(valid, key.verifies(message, signature(r, s)), keyTorsion + ", " + torsion);
        assertFalse(key.verifies(message, signature(r, s.add(EdwardsPoint.ORDER))));
        assertFalse(key.verifies(message, signature(r, s.flipBit(0))));
        accepted += valid ? 1 : 0;
      }
    }
    assertEquals(7, accepted, "one signature of the ordinary key, and six of the others");
  }

  private static EdwardsPoint point(String hex) {
    return EdwardsPoint.decode(HexFormat.of().parseHex(hex));
  }

  private static ByteString signature(ByteString r, BigInteger s) {
    return r.concat(ByteString.copyFrom(Arrays.reverse(BigIntegers.asUnsignedByteArray(32, s))));
  }

  private static boolean jdkVerifies(ByteString key, ByteString message, ByteString signature)
      throws GeneralSecurityException {
    byte[] encoded = ByteString.fromHex("302a300506032b6570032100").concat(key).toByteArray();
    Signature verifier = Signature.getInstance("Ed25519");
    verifier.initVerify(
        KeyFactory.getInstance("Ed25519").generatePublic(new X509EncodedKeySpec(encoded)));
    verifier.update(message.toByteArray());
    return verifier.verify(signature.toByteArray());
  }
}
