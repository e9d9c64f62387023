package muniment.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import muniment.verifier.Suite;
import muniment.verifier.TrustFile;
import org.bouncycastle.crypto.digests.SHA256Digest;
import org.bouncycastle.crypto.digests.SM3Digest;
import org.bouncycastle.crypto.macs.HMac;
import org.bouncycastle.crypto.params.KeyParameter;
import org.bouncycastle.util.encoders.Hex;

/**
 * Computes the tags that stand for persons in one bureau's records. Immutable.
 *
 * <p>It holds the keys that its directory had when it was loaded, so load it again after any
 * change. Otherwise it still tags with a replaced key, and its searches miss the records that have
 * the new key's tags.
 *
 * <p>An identifier is {@code scheme:value}, and the value's letter case does not matter. Exceptions
 * never repeat it. See "Subject tags" in {@code docs/reference/data-format.md}.
 */
public final class TagKeys {
  private static final int INDEX_BYTES_MAX = 16_384;
  // This exceeds every valid file, so a text that is cut off is refused.
  private static final int KEY_BYTES_MAX = 66;

  private static final int HEADER_LINES = 4;
  private static final int YEARS_MAX = 100;
  private static final Pattern YEAR_LINE =
      Pattern.compile("([1-9][0-9]{3}) ([0-9a-f]{64}(?: [0-9a-f]{64}){0,7}|destroyed)");
  private static final Pattern KEY = Pattern.compile("[0-9a-f]{64}\n?");

  private final Path directory;
  private final String origin;
  private final Suite suite;
  private final List<Integer> years = new ArrayList<>();

  /** Each year's keys, oldest first. A destroyed year has none, and a missing key is null. */
  private final Map<Integer, byte[][]> keys = new HashMap<>();

  TagKeys(Path directory, String origin, Suite suite, int bureau) {
    if (bureau == 0) {
      throw new ConfigurationException(
          "tag keys belong to a bureau, but none is configured: set its number");
    }
    this.directory = directory;
    this.origin = origin;
    this.suite = suite;
    Path index = directory.resolve("index");
    List<String> lines = readIndex(index, bureau);
    int previous = 0;
    for (int at = HEADER_LINES; at < lines.size(); at++) {
      Matcher line = YEAR_LINE.matcher(lines.get(at));
      int year = line.matches() ? Integer.parseInt(line.group(1)) : 0;
      if (year < 1970 || (previous != 0 && year != previous + 1)) {
        throw damaged(index, "line " + (at + 1) + " is not the next year with 1 to 8 checks");
      }
      previous = year;
      String[] checks =
          line.group(2).equals("destroyed") ? new String[0] : line.group(2).split(" ");
      byte[][] ofYear = new byte[checks.length][];
      for (int position = 0; position < checks.length; position++) {
        ofYear[position] = readKey(directory.resolve(fileName(year, position)), checks[position]);
      }
      keys.put(year, ofYear);
      years.addAll(Collections.nCopies(checks.length, year));
    }
  }

  /**
   * Does what {@link MunimentClient#tagKeys} does, for a program without a client, such as one that
   * only fills an outbox.
   *
   * @throws ConfigurationException if the keys are damaged, or of another bureau or ledger
   */
  public static TagKeys load(Path directory, TrustFile trust, int bureau) {
    return new TagKeys(directory, trust.origin(), trust.suite(), bureau);
  }

  /**
   * Returns a person's tag for a record whose {@code occurredAt} is, or starts at, the given time.
   * It uses the year's newest key, so a search for this tag alone misses the records from before a
   * replacement: search with {@link #tags} or {@link #tagsIn}.
   *
   * @throws IllegalArgumentException if the identifier is invalid
   * @throws ConfigurationException if the year is not listed, or its key is destroyed or missing
   */
  public byte[] tag(String identifier, Instant occurredAt) {
    String hashed = PersonIdentifier.of(identifier);
    int year = occurredAt.atOffset(ZoneOffset.UTC).getYear();
    return tagOf(hashed, year, keyCount(year) - 1);
  }

  /**
   * Returns a person's tag under every key, to search with: one for each element of {@link #years}.
   * The ledger refuses a question with more than 64 tags. Divide a longer list among several.
   *
   * @throws IllegalArgumentException if the identifier is invalid
   * @throws ConfigurationException if a key is missing, or all are destroyed
   */
  public byte[][] tags(String identifier) {
    String hashed = PersonIdentifier.of(identifier);
    if (years.isEmpty()) {
      throw new ConfigurationException(
          directory, "all tag keys are destroyed, so no record can be found");
    }
    return years.stream().distinct().flatMap(year -> tagsOf(hashed, year)).toArray(byte[][]::new);
  }

  /**
   * Returns a person's tag under each key of one year in UTC, oldest first, to search with.
   *
   * @throws IllegalArgumentException if the identifier is invalid
   * @throws ConfigurationException if the year is not listed or is destroyed, or a key is missing
   */
  public byte[][] tagsIn(String identifier, int year) {
    return tagsOf(PersonIdentifier.of(identifier), year).toArray(byte[][]::new);
  }

  /**
   * Returns the year of each of the {@link #tags}: the listed years that are not destroyed,
   * ascending. A year whose key was replaced appears once for each of its keys, so that the two
   * lists stay aligned.
   */
  public List<Integer> years() {
    return List.copyOf(years);
  }

  @Override
  public String toString() {
    return "TagKeys[" + directory + ", years " + years + "]";
  }

  /** Returns how many keys the index lists for a year, and fails if there are none. */
  private int keyCount(int year) {
    if (!keys.containsKey(year)) {
      throw noKey(
          year, "the year is not listed: add it with `muniment tag keys`, and load the keys again");
    }
    if (keys.get(year).length == 0) {
      throw noKey(year, "it is destroyed: leave that year's records without tags");
    }
    return keys.get(year).length;
  }

  private Stream<byte[]> tagsOf(String identifier, int year) {
    return IntStream.range(0, keyCount(year)).mapToObj(at -> tagOf(identifier, year, at));
  }

  private byte[] tagOf(String identifier, int year, int position) {
    byte[] key = keys.get(year)[position];
    if (key == null) {
      String remedy = "copy it from the bureau's key directory or its backup";
      throw noKey(year, fileName(year, position) + " is missing: " + remedy);
    }
    return mac(key, "subject", identifier);
  }

  private ConfigurationException noKey(int year, String why) {
    return new ConfigurationException(directory, "no tag key for " + year + ": " + why);
  }

  /** Returns the name of a key's file, by the key's position from 0. */
  private static String fileName(int year, int position) {
    return position == 0 ? year + ".key" : year + "-" + (position + 1) + ".key";
  }

  /** Checks the header of the index, and returns all its lines. */
  private List<String> readIndex(Path index, int bureau) {
    String text;
    try {
      text = readAtMost(index, INDEX_BYTES_MAX + 1);
    } catch (IOException e) {
      throw new ConfigurationException(
          "name a directory that `muniment tag keys` created; cannot read " + index, e);
    }
    // A valid index is ASCII, so it has as many characters as bytes.
    if (text.length() > INDEX_BYTES_MAX) {
      throw damaged(index, "it has more than " + INDEX_BYTES_MAX + " bytes");
    }
    List<String> parts = List.of(text.split("\n", -1));
    List<String> lines = parts.subList(0, parts.size() - 1);
    int count = lines.size() - HEADER_LINES;
    if (!text.startsWith("muniment/v1/tag-keys\n")
        || !text.endsWith("\n")
        || count < 1
        || count > YEARS_MAX) {
      throw damaged(index, "it is not as `muniment tag keys` writes it, with LF line ends");
    }
    List<String> owner =
        List.of(origin, "suite " + suite, "bureau " + Integer.toUnsignedString(bureau));
    for (int at = 0; at < owner.size(); at++) {
      if (!lines.get(at + 1).equals(owner.get(at))) {
        String problem =
            "it has \"%.255s\" instead of \"%s\": use this bureau's keys for this ledger";
        throw new ConfigurationException(
            index, String.format(problem, lines.get(at + 1), owner.get(at)));
      }
    }
    return lines;
  }

  private byte[] readKey(Path file, String check) {
    String text;
    try {
      text = readAtMost(file, KEY_BYTES_MAX);
    } catch (NoSuchFileException e) {
      return null; // A writer needs only the newest key of the years that it writes.
    } catch (IOException e) {
      throw new ConfigurationException("cannot read the tag key " + file, e);
    }
    if (!KEY.matcher(text).matches()) {
      throw damaged(file, "it is not one line of 64 lower-case hexadecimal digits");
    }
    byte[] key = Hex.decode(text.strip());
    if (!Hex.toHexString(mac(key, "tag-key", "")).equals(check)) {
      throw damaged(file, "it is not the key that the index lists");
    }
    return key;
  }

  private byte[] mac(byte[] key, String label, String identifier) {
    HMac mac = new HMac(suite == Suite.SM3 ? new SM3Digest() : new SHA256Digest());
    mac.init(new KeyParameter(key));
    byte[] input = ("muniment/v1/" + label + "\0" + origin + "\n" + identifier).getBytes(UTF_8);
    mac.update(input, 0, input.length);
    byte[] result = new byte[mac.getMacSize()];
    mac.doFinal(result, 0);
    return result;
  }

  private static String readAtMost(Path file, int bytes) throws IOException {
    try (InputStream input = Files.newInputStream(file)) {
      return new String(input.readNBytes(bytes), UTF_8);
    }
  }

  private static ConfigurationException damaged(Path file, String problem) {
    return new ConfigurationException(file, problem + ": restore it from a backup");
  }
}
