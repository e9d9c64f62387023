package muniment.verifier;

import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.regex.Pattern;
import muniment.v1.Evidence.Handover;

/**
 * A ledger's identity and its members' keys. Obtain the file from a source that you trust.
 * Immutable.
 */
public final class TrustFile {
  private static final int BYTES_MAX = 16 << 20;
  private static final Pattern LEDGER_ID = Pattern.compile("[0-9a-f]{64}");
  private static final Pattern ESCAPED_BACKSLASH_OR_SURROGATE =
      Pattern.compile("(\\\\\\\\)|\\\\u[dD][89a-fA-F]\\p{XDigit}{2}");
  private static final ObjectReader JSON =
      new ObjectMapper().reader().with(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

  private final String origin;
  private final Suite suite;
  private final ByteString ledgerId;
  private final Epochs epochs;
  private final long fileEpoch;

  private TrustFile(ByteString bytes) throws InvalidEvidenceException {
    require(bytes.size() <= BYTES_MAX, MALFORMED, "the file is larger than 16 MiB");
    require(bytes.isValidUtf8(), MALFORMED, "the file is not UTF-8");
    String json = bytes.toStringUtf8();
    require(
        !json.startsWith("\ufeff"),
        MALFORMED,
        "the file has a byte order mark: save it without one");
    JsonNode file = readJson(json);
    checkFormat(file);
    suite = Suite.named(string(file, "suite")).orElseThrow();
    checkTokens(json);
    allowOnly(file, "format", "origin", "suite", "ledger_id", "bureaus_recomputed", "epochs");
    string(file, "format");
    origin = string(file, "origin");
    ledgerId =
        ByteString.fromHex(
            Lines.match(LEDGER_ID, string(file, "ledger_id"), "a ledger id").group());
    require(
        hasRecomputed(file, "root", "members"),
        MALFORMED,
        "bureaus_recomputed must be root and members");
    epochs = readEpochs(array(file, "epochs"));
    fileEpoch = epochs.newest().epoch();
  }

  private TrustFile(TrustFile earlier, Epochs epochs) {
    this.origin = earlier.origin;
    this.suite = earlier.suite;
    this.ledgerId = earlier.ledgerId;
    this.epochs = epochs;
    this.fileEpoch = earlier.fileEpoch;
  }

  /** Reads a trust file from disk. */
  public static TrustFile read(Path file) throws IOException, InvalidEvidenceException {
    try (InputStream in = Files.newInputStream(file)) {
      return parse(in.readNBytes(BYTES_MAX + 1));
    }
  }

  /** Parses a trust file's JSON. */
  public static TrustFile parse(byte[] json) throws InvalidEvidenceException {
    return Step.TRUST.run(() -> new TrustFile(ByteString.copyFrom(json)));
  }

  /** Returns the ledger's name. */
  public String origin() {
    return origin;
  }

  /** Returns the ledger's hash suite. */
  public Suite suite() {
    return suite;
  }

  /** Returns the digest of the ledger's founding file. */
  public ByteString ledgerId() {
    return ledgerId;
  }

  /** Returns the last epoch of the file itself, without those that {@link #withHandovers} added. */
  public long fileEpoch() {
    return fileEpoch;
  }

  /**
   * Verifies that a checkpoint is of this ledger, and that a quorum of its epoch's members signed
   * it.
   */
  public void verify(Checkpoint checkpoint) throws InvalidEvidenceException {
    Step.LEDGER.require(
        checkpoint.isOf(origin, suite), UNDECIDABLE, "the checkpoint is of another ledger");
    MemberList members = Step.MEMBERS.run(() -> epochs.of(checkpoint)).members();
    Step.COSIGNATURES.run(() -> members.verifySignatures(checkpoint, SignatureCache.NONE));
  }

  /**
   * Returns whether a checkpoint claims an epoch of this ledger after all that this file has. It
   * verifies no signature.
   */
  public boolean endsBefore(Checkpoint checkpoint) {
    return checkpoint.isOf(origin, suite)
        && Long.compareUnsigned(epochs.newest().epoch(), checkpoint.epoch()) < 0;
  }

  /**
   * Returns a copy that also has the later epochs that ascending handovers prove. Handovers to
   * known epochs are skipped.
   */
  public TrustFile withHandovers(List<Handover> messages) throws InvalidEvidenceException {
    var handovers = Step.FORMAT.run(() -> ReceiptFile.Handover.parseAll(messages));
    Epochs later =
        Step.HANDOVER.run(
            () -> epochs.following(handovers, Long.MAX_VALUE, suite, SignatureCache.NONE));
    return new TrustFile(this, later);
  }

  Epochs epochs() {
    return epochs;
  }

  /** Another format takes precedence over every other fault, even a repeated field. */
  private static void checkFormat(JsonNode file) throws InvalidEvidenceException {
    String format = file.path("format").textValue();
    require(
        format == null || format.equals("muniment/v1/trust"),
        UNDECIDABLE,
        "unknown format " + format);
    String suite = file.path("suite").textValue();
    require(suite == null || Suite.named(suite).isPresent(), UNDECIDABLE, "unknown suite " + suite);
    require(
        !hasRecomputed(file, "root", "index", "members"),
        UNDECIDABLE,
        "the file has the earlier format 8001");
    if (file.path("epochs").isArray()) {
      for (JsonNode epoch : file.path("epochs")) {
        JsonNode members = epoch.path("members");
        require(
            !members.isArray() || members.size() <= MemberList.MEMBERS_MAX,
            UNDECIDABLE,
            "an epoch has more than " + MemberList.MEMBERS_MAX + " members");
      }
    }
  }

  private static boolean hasRecomputed(JsonNode file, String... words) {
    ArrayNode expected = JsonNodeFactory.instance.arrayNode();
    List.of(words).forEach(expected::add);
    return expected.equals(file.path("bureaus_recomputed"));
  }

  private Epochs readEpochs(JsonNode array) throws InvalidEvidenceException {
    List<Epochs.Epoch> all = new ArrayList<>();
    Epochs.Epoch previous = null;
    for (JsonNode node : array) {
      Epochs.Epoch epoch = readEpoch(node);
      if (previous != null) {
        long end = previous.lastRoot().isEmpty() ? previous.members().from() : previous.lastSize();
        boolean follows = epoch.members().epoch() == previous.members().epoch() + 1;
        require(
            follows && end < epoch.members().from(), MALFORMED, "the epochs are not consecutive");
      }
      all.add(epoch);
      previous = epoch;
    }
    require(previous != null, MALFORMED, "the file has no epoch");
    require(previous.lastRoot().isEmpty(), MALFORMED, "the newest epoch has a last checkpoint");
    return new Epochs(List.copyOf(all));
  }

  /**
   * Writes an epoch as the text of its member list, because checkpoints name that text's digest.
   */
  private Epochs.Epoch readEpoch(JsonNode epoch) throws InvalidEvidenceException {
    allowOnly(epoch, "epoch", "from", "q", "f", "last", "members");
    StringBuilder text = new StringBuilder(MemberList.TITLE + "\n" + origin + "\n");
    text.append("epoch " + number(epoch, "epoch") + " from " + number(epoch, "from"));
    text.append(" q " + number(epoch, "q") + " f " + number(epoch, "f") + "\n");
    for (JsonNode member : array(epoch, "members")) {
      allowOnly(member, "bureau", "code", "node_id", "cosigning_key", "admission_key", "log_key");
      require(
          suite == Suite.SHA256 || !member.has("log_key"),
          MALFORMED,
          "only sha256 ledgers have log keys");
      text.append(
          number(member, "bureau")
              + " "
              + string(member, "code")
              + " "
              + number(member, "node_id"));
      text.append(" " + string(member, "cosigning_key") + " " + string(member, "admission_key"));
      text.append(" " + (suite == Suite.SHA256 ? string(member, "log_key") : "-") + "\n");
    }
    MemberList members = MemberList.parse(ByteString.copyFromUtf8(text.toString()), suite);
    if (!epoch.hasNonNull("last")) {
      return new Epochs.Epoch(members);
    }
    JsonNode last = epoch.get("last");
    allowOnly(last, "size", "root");
    long size = Lines.decimal(number(last, "size"), MerkleTree.SIZE_MAX);
    require(size >= members.from(), MALFORMED, "a last checkpoint is before its epoch");
    return new Epochs.Epoch(members, size, Lines.hash(string(last, "root")));
  }

  private static JsonNode readJson(String json) throws InvalidEvidenceException {
    try {
      return JSON.readTree(withoutSurrogates(json));
    } catch (JsonProcessingException e) {
      throw new InvalidEvidenceException(MALFORMED, "invalid JSON: " + e.getOriginalMessage());
    }
  }

  /**
   * Replaces each escaped surrogate with U+FFFD. Some versions of Jackson refuse half a pair in a
   * field name, which would hide that the file has another format. This format allows neither.
   */
  private static String withoutSurrogates(String json) {
    return ESCAPED_BACKSLASH_OR_SURROGATE
        .matcher(json)
        .replaceAll(escape -> escape.group(1) == null ? "\\\\ufffd" : "$1");
  }

  /** Rejects what a JSON tree hides: repeated fields, and the sign of minus zero. */
  private static void checkTokens(String json) throws InvalidEvidenceException {
    try (JsonParser tokens =
        JSON.createParser(json).enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION)) {
      while (tokens.nextToken() != null) {
        if (tokens.currentToken().isNumeric()) {
          Lines.decimal(tokens.getText());
        }
      }
    } catch (IOException e) {
      throw new InvalidEvidenceException(MALFORMED, "invalid JSON: " + e.getMessage());
    }
  }

  private static void allowOnly(JsonNode object, String... names) throws InvalidEvidenceException {
    for (Iterator<String> fields = object.fieldNames(); fields.hasNext(); ) {
      String field = fields.next();
      require(List.of(names).contains(field), MALFORMED, "unknown field " + field);
    }
  }

  private static String string(JsonNode object, String name) throws InvalidEvidenceException {
    String value = object.path(name).textValue();
    require(
        value != null && value.chars().allMatch(c -> c > ' ' && c <= '~'),
        MALFORMED,
        name + " must be a string of visible ASCII");
    return value;
  }

  private static String number(JsonNode object, String name) throws InvalidEvidenceException {
    require(object.path(name).isIntegralNumber(), MALFORMED, name + " must be an integer");
    return object.get(name).asText();
  }

  private static JsonNode array(JsonNode object, String name) throws InvalidEvidenceException {
    require(object.path(name).isArray(), MALFORMED, name + " must be an array");
    return object.get(name);
  }
}
