package muniment.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toUnmodifiableList;

import java.text.Normalizer;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Gives text that people type and programs log the spelling that the importer, the command line and
 * the explorer use.
 *
 * <p>The ledger compares bytes, and the client sends names exactly as it gets them. Pass a name
 * through {@link #identifier} before you submit it, and through {@link #spellings} before you ask
 * for it. Exceptions do not repeat the name, which may be personal data.
 */
public final class Spelling {
  private static final int IDENTIFIER_BYTES_MAX = 256;

  private static final String PAD = "[\\p{IsWhite_Space}\\x{200b}\\x{feff}]";
  private static final Pattern PADDING =
      Pattern.compile("\\A" + PAD + "++|(?<!" + PAD + ")" + PAD + "++\\z");
  private static final Pattern SPACE = Pattern.compile("\\p{Zs}");
  private static final Pattern RESERVED_IN_PART = Pattern.compile("[\\p{IsWhite_Space}\\p{Cc}%/]");
  private static final Pattern RESERVED_IN_VALUE =
      Pattern.compile("[\\p{IsWhite_Space}\\p{Cc}]|%(?![0-9A-Fa-f]{2})");
  private static final Pattern AFTER_ESCAPE = Pattern.compile("(?<=%[0-9A-Fa-f]{2})");
  private static final Pattern SCHEME = Pattern.compile("[a-z0-9-]{2,32}");

  /** These schemes have a syntax of their own, without escapes. */
  private static final Set<String> CODE_SCHEMES = Set.of("catalogue", "gbt2260", "uscc", "xroad");

  private static final Pattern NOT_IN_CODE = Pattern.compile("[\\x00-\\x20\\x7f%\\p{Cs}]");

  /** Spaces, unpaired surrogates, and the ledger's fixed list of invisible characters. */
  private static final Pattern NOT_IN_NAME =
      Pattern.compile(
          "[\\p{Zs}\\p{Cc}\\p{Cs}\\xad\\x{34f}\\x{61c}\\x{115f}\\x{1160}\\x{17b4}\\x{17b5}"
              + "\\x{180b}-\\x{180f}\\x{200b}-\\x{200f}\\x{2028}-\\x{202e}\\x{2060}-\\x{206f}"
              + "\\x{2800}\\x{3164}\\x{fe00}-\\x{fe0f}\\x{feff}\\x{ffa0}\\x{fff0}-\\x{fffb}"
              + "\\x{1bca0}-\\x{1bca3}\\x{1d173}-\\x{1d17a}\\x{e0000}-\\x{e0fff}]");

  private Spelling() {}

  /**
   * Spells a plain value, such as a purpose, an item or an exchange ID: trimmed, with plain spaces,
   * and in Unicode normal form C.
   */
  public static String text(String raw) {
    return normalise(trim(raw));
  }

  /**
   * Spells one part of an identifier's value, as the importer spells a log's field. It is {@link
   * #text} with {@code %}, {@code /}, white space and controls percent-encoded.
   */
  public static String part(String raw) {
    return escape(text(raw), RESERVED_IN_PART);
  }

  /**
   * Spells a whole {@code scheme:value}. It keeps slashes and existing escapes, so the result is
   * its own spelling.
   *
   * <p>It checks the length, the scheme's name and the characters. Members also check the syntax of
   * some schemes, and refuse personal data.
   *
   * @throws IllegalArgumentException if no record can have the name
   */
  public static String identifier(String raw) {
    String spelled = spell(raw);
    Optional<String> fault = fault(spelled);
    if (fault.isPresent()) {
      throw new IllegalArgumentException("invalid identifier: " + fault.get());
    }
    return spelled;
  }

  /**
   * Returns the identifiers that a search for a typed name must ask for, with that of {@link
   * #identifier} first. Most names have only one. There are more if {@code /} or {@code %} may be
   * part of the name, or if records from the API or from earlier importers may have it
   * unnormalised.
   *
   * @throws IllegalArgumentException if no record can have any of them
   */
  public static List<String> spellings(String raw) {
    String[] halves = raw.split(":", 2);
    if (halves.length == 2 && !text(halves[1]).isEmpty()) {
      String prefix = text(halves[0]) + ":";
      String unnormalised = prefix + escape(halves[1], RESERVED_IN_PART);
      List<String> all =
          Stream.of(spell(raw), prefix + part(halves[1]), raw, unnormalised)
              .filter(name -> fault(name).isEmpty())
              .distinct()
              .collect(toUnmodifiableList());
      if (!all.isEmpty()) {
        return all;
      }
    }
    throw new IllegalArgumentException("invalid identifier: " + fault(spell(raw)).orElseThrow());
  }

  private static String spell(String raw) {
    String[] halves = raw.split(":", 2);
    if (halves.length < 2) {
      return raw;
    }
    // An accent after an escape must not combine with its last digit.
    Stream<String> pieces = AFTER_ESCAPE.splitAsStream(trim(halves[1]));
    String normal = pieces.map(Spelling::normalise).collect(joining());
    return text(halves[0]) + ":" + escape(normal, RESERVED_IN_VALUE);
  }

  private static String trim(String raw) {
    return PADDING.matcher(raw).replaceAll("");
  }

  private static String normalise(String raw) {
    return Normalizer.normalize(SPACE.matcher(raw).replaceAll(" "), Normalizer.Form.NFC);
  }

  private static String escape(String text, Pattern reserved) {
    return reserved.matcher(text).replaceAll(it -> percentEncoded(it.group()));
  }

  private static String percentEncoded(String text) {
    StringBuilder escapes = new StringBuilder();
    for (byte each : text.getBytes(UTF_8)) {
      escapes.append(String.format("%%%02X", each));
    }
    return escapes.toString();
  }

  /** Returns why no record can have a name. */
  private static Optional<String> fault(String name) {
    String[] halves = name.split(":", 2);
    int bytes = name.getBytes(UTF_8).length;
    if (halves.length < 2) {
      return Optional.of("it has no scheme: write scheme:value, such as org:clinic");
    }
    if (bytes > IDENTIFIER_BYTES_MAX) {
      return Optional.of(
          "it has " + bytes + " bytes, at most " + IDENTIFIER_BYTES_MAX + " are allowed");
    }
    if (halves[1].isEmpty()) {
      return Optional.of("it has no value after its scheme");
    }
    if (!SCHEME.matcher(halves[0]).matches()) {
      return Optional.of("its scheme must be 2 to 32 characters out of a-z, 0-9 and hyphen");
    }
    return (CODE_SCHEMES.contains(halves[0]) ? NOT_IN_CODE : NOT_IN_NAME)
        .matcher(halves[1])
        .results()
        .findFirst()
        .map(it -> it.group().codePointAt(0))
        .map(it -> String.format("scheme %s does not allow U+%04X", halves[0], it));
  }
}
