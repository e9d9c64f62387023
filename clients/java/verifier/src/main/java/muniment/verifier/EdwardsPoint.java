package muniment.verifier;

import static java.math.BigInteger.ONE;
import static java.math.BigInteger.TWO;

import java.math.BigInteger;
import org.bouncycastle.util.Arrays;
import org.bouncycastle.util.BigIntegers;

/**
 * A point of edwards25519 (RFC 8032), for the addition that Bouncy Castle keeps private. It is
 * slow, and only for public values.
 */
record EdwardsPoint(BigInteger x, BigInteger y) {
  /** The order of the prime-order subgroup. */
  static final BigInteger ORDER =
      TWO.pow(252).add(new BigInteger("27742317777372353535851937790883648493"));

  private static final int SIGN_BIT = 255;
  private static final BigInteger P = TWO.pow(255).subtract(BigInteger.valueOf(19));
  private static final BigInteger D =
      divide(BigInteger.valueOf(-121665), BigInteger.valueOf(121666));
  private static final BigInteger ROOT_OF_MINUS_ONE = TWO.modPow(P.shiftRight(2), P);

  static BigInteger littleEndian(byte[] bytes) {
    return new BigInteger(1, Arrays.reverse(bytes));
  }

  /** Decodes bytes that are known to be a point. */
  static EdwardsPoint decode(byte[] bytes) {
    BigInteger number = littleEndian(bytes);
    BigInteger y = number.clearBit(SIGN_BIT);
    BigInteger square = divide(y.pow(2).subtract(ONE), D.multiply(y.pow(2)).add(ONE));
    BigInteger x = square.modPow(P.shiftRight(3).add(ONE), P);
    if (!x.pow(2).mod(P).equals(square)) {
      x = x.multiply(ROOT_OF_MINUS_ONE).mod(P);
    }
    return new EdwardsPoint(x.testBit(0) == number.testBit(SIGN_BIT) ? x : x.negate().mod(P), y);
  }

  byte[] encode() {
    BigInteger number = x.testBit(0) ? y.setBit(SIGN_BIT) : y;
    return Arrays.reverse(BigIntegers.asUnsignedByteArray(Ed25519Key.KEY_BYTES, number));
  }

  EdwardsPoint plus(EdwardsPoint other) {
    BigInteger xs = x.multiply(other.x);
    BigInteger ys = y.multiply(other.y);
    BigInteger product = D.multiply(xs).multiply(ys);
    return new EdwardsPoint(
        divide(x.multiply(other.y).add(y.multiply(other.x)), ONE.add(product)),
        divide(ys.add(xs), ONE.subtract(product)));
  }

  boolean isIdentity() {
    return y.equals(ONE);
  }

  private static BigInteger divide(BigInteger dividend, BigInteger divisor) {
    return dividend.multiply(divisor.modInverse(P)).mod(P);
  }
}
