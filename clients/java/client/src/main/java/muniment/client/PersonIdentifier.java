package muniment.client;

import java.util.Locale;
import java.util.regex.Pattern;

/** Makes the text that is hashed for a person's tag. Exceptions repeat no part of the input. */
final class PersonIdentifier {
  private static final int BYTES_MAX = 256;

  /** Fixed by the data format, so that a tag depends on no version of Unicode. */
  private static final String PAD =
      "[\\x09-\\x0d\\x20\\x85\\xa0\\x{1680}\\x{2000}-\\x{200b}\\x{2028}\\x{2029}\\x{202f}\\x{205f}"
          + "\\x{3000}\\x{feff}]";

  private static final Pattern PADDING =
      Pattern.compile("\\A" + PAD + "++|(?<!" + PAD + ")" + PAD + "++\\z");
  private static final Pattern SCHEME = Pattern.compile("[a-z0-9-]{2,32}");
  private static final Pattern VALUE = Pattern.compile("[!-~]++");

  private PersonIdentifier() {}

  static String of(String typed) {
    String[] halves = typed.split(":", 2);
    require(halves.length == 2, "it has no scheme: write scheme:value");
    String scheme = PADDING.matcher(halves[0]).replaceAll("");
    String value = PADDING.matcher(halves[1]).replaceAll("");
    require(
        SCHEME.matcher(scheme).matches(),
        "its scheme must be 2 to 32 characters out of a-z, 0-9 and hyphen");
    require(!value.isEmpty(), "it has no value after its scheme");
    require(VALUE.matcher(value).matches(), "its value must be printable ASCII without spaces");
    String identifier = scheme + ":" + value.toUpperCase(Locale.ROOT);
    require(identifier.length() <= BYTES_MAX, "it is longer than " + BYTES_MAX + " bytes");
    return identifier;
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalArgumentException("invalid identifier of a person: " + problem);
    }
  }
}
