package muniment.verifier;

import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;

import com.google.protobuf.ByteString;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads a text line by line, and the decimals and base64 in it. Each has exactly one valid form.
 */
final class Lines {
  /** One character of an origin or key name: visible ASCII without the plus sign. */
  static final String NAME = "[!-*,-~]";

  private static final Pattern ORIGIN = Pattern.compile(NAME + "{1,255}");
  private static final Pattern DECIMAL = Pattern.compile("0|[1-9][0-9]{0,19}");

  private final String[] lines;
  private int next;

  /** Takes lines that are separated by line feeds, with none after the last. */
  Lines(String text) {
    lines = text.split("\n", -1);
  }

  int remaining() {
    return lines.length - next;
  }

  boolean nextStartsWith(String label) {
    return remaining() > 0 && lines[next].startsWith(label);
  }

  /** Returns the next line without its label. */
  String take(String label) throws InvalidEvidenceException {
    if (!nextStartsWith(label)) {
      String line = label.isEmpty() ? "a line" : "the line \"" + label + "...\"";
      throw new InvalidEvidenceException(MALFORMED, line + " is missing");
    }
    return lines[next++].substring(label.length());
  }

  String takeOrigin() throws InvalidEvidenceException {
    return match(ORIGIN, take(""), "an origin").group();
  }

  /** Decodes a text: UTF-8 without control characters, ending in a line feed. */
  static String text(ByteString bytes, int sizeMax) throws InvalidEvidenceException {
    require(bytes.size() <= sizeMax, MALFORMED, "the text has more than " + sizeMax + " bytes");
    require(bytes.isValidUtf8(), MALFORMED, "the text is not UTF-8");
    String text = bytes.toStringUtf8();
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      require(c != '\r', MALFORMED, "the text has carriage returns: copy the file in binary mode");
      require(c == '\n' || (c >= ' ' && c != 0x7f), MALFORMED, "the text has a control character");
    }
    require(text.endsWith("\n"), MALFORMED, "the text does not end with a line feed");
    return text;
  }

  static Matcher match(Pattern pattern, String text, String what) throws InvalidEvidenceException {
    Matcher matcher = pattern.matcher(text);
    require(matcher.matches(), MALFORMED, "expected " + what);
    return matcher;
  }

  /** Reads an unsigned 64-bit decimal. */
  static long decimal(String text) throws InvalidEvidenceException {
    try {
      return Long.parseUnsignedLong(match(DECIMAL, text, "a decimal number").group());
    } catch (NumberFormatException e) {
      throw new InvalidEvidenceException(MALFORMED, "the number " + text + " exceeds 64 bits");
    }
  }

  static long decimal(String text, long max) throws InvalidEvidenceException {
    long number = decimal(text);
    require(number >= 0 && number <= max, MALFORMED, "the number " + text + " exceeds " + max);
    return number;
  }

  static ByteString base64(String text) throws InvalidEvidenceException {
    try {
      byte[] bytes = Base64.getDecoder().decode(text);
      require(
          Base64.getEncoder().encodeToString(bytes).equals(text),
          MALFORMED,
          "expected canonical base64");
      return ByteString.copyFrom(bytes);
    } catch (IllegalArgumentException e) {
      throw new InvalidEvidenceException(MALFORMED, "expected base64");
    }
  }

  static ByteString hash(String text) throws InvalidEvidenceException {
    ByteString hash = base64(text);
    require(hash.size() == Suite.HASH_BYTES, MALFORMED, "expected a hash of 32 bytes");
    return hash;
  }
}
