package muniment.verifier;

import static java.util.stream.Collectors.toUnmodifiableList;
import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.bouncycastle.util.encoders.Hex;

/**
 * A signed statement of the tree's size and root. Parsing verifies no signature: use {@link
 * TrustFile#verify(Checkpoint)}. Two checkpoints are equal if their signed bodies are.
 */
public final class Checkpoint {
  private static final int BYTES_MAX = 1_000_000;
  private static final int SIGNATURES_MAX = 100;
  private static final Pattern SIGNATURE =
      Pattern.compile("\u2014 (" + Lines.NAME + "{1,320}) (.+)");

  private final ByteString note;
  private final String body;
  private final Map<Signer, ByteString> signatures;
  private final String origin;
  private final long size;
  private final ByteString root;
  private final Suite suite;
  private final long epoch;
  private final ByteString membersDigest;

  /** Rows 3 and 4. */
  private Checkpoint(ByteString note) throws InvalidEvidenceException {
    this.note = note;
    String text = Lines.text(note, BYTES_MAX);
    int end = text.lastIndexOf("\n\n");
    require(end >= 0 && end + 2 < text.length(), MALFORMED, "the checkpoint has no signatures");
    signatures = parseSignatures(new Lines(text.substring(end + 2, text.length() - 1)));
    body = text.substring(0, end + 1);
    Lines lines = new Lines(text.substring(0, end));
    origin = lines.takeOrigin();
    size = Lines.decimal(lines.take(""), MerkleTree.SIZE_MAX);
    root = Lines.hash(lines.take(""));
    suite = parseSuite(lines);
    String later = "the checkpoint is of a later format";
    require(lines.remaining() == 0 || lines.nextStartsWith("members "), UNDECIDABLE, later);
    String[] members = lines.take("members ").split(" ", 2);
    require(members.length == 2, MALFORMED, "expected an epoch and a digest");
    epoch = Lines.decimal(members[0]);
    membersDigest = Lines.hash(members[1]);
    require(lines.remaining() == 0, UNDECIDABLE, later);
  }

  /** Reads a checkpoint's note: the body, an empty line and the signature lines. */
  public static Checkpoint parse(ByteString note) throws InvalidEvidenceException {
    return new Checkpoint(note);
  }

  private static Map<Signer, ByteString> parseSignatures(Lines lines)
      throws InvalidEvidenceException {
    require(
        lines.remaining() <= SIGNATURES_MAX,
        MALFORMED,
        "the checkpoint has more than 100 signatures");
    Map<Signer, ByteString> signatures = new LinkedHashMap<>();
    while (lines.remaining() > 0) {
      Matcher line = Lines.match(SIGNATURE, lines.take(""), "a signature line");
      ByteString bytes = Lines.base64(line.group(2));
      require(bytes.size() > Integer.BYTES, MALFORMED, "a signature is empty");
      Signer signer = new Signer(line.group(1), bytes.asReadOnlyByteBuffer().getInt());
      require(
          signatures.put(signer, bytes.substring(Integer.BYTES)) == null,
          MALFORMED,
          "a key signed twice");
    }
    return signatures;
  }

  private static Suite parseSuite(Lines lines) throws InvalidEvidenceException {
    if (!lines.nextStartsWith("suite ")) {
      return Suite.SHA256;
    }
    return Suite.named(lines.take("suite "))
        .filter(named -> named != Suite.SHA256)
        .orElseThrow(
            () -> new InvalidEvidenceException(UNDECIDABLE, "the checkpoint's suite is unknown"));
  }

  /** Returns the note with its signatures, as it was parsed. */
  public ByteString note() {
    return note;
  }

  /** Returns the number of leaves in the tree. */
  public long size() {
    return size;
  }

  /** Returns the tree's root hash. */
  public ByteString root() {
    return root;
  }

  /** Returns the epoch of the member list that signs this checkpoint. */
  public long epoch() {
    return epoch;
  }

  /** Returns whether the inclusion path proves that the leaf is in this tree. */
  public boolean includes(Leaf leaf, List<ByteString> path) {
    MerkleTree tree = MerkleTree.ledger(suite);
    return tree.includes(size, root, leaf.index(), tree.leafHash(leaf.stub()), path);
  }

  /** Returns whether the multiproof proves that the leaves, which must ascend, are in this tree. */
  public boolean includesAll(List<Leaf> leaves, List<ByteString> multiproof) {
    MerkleTree tree = MerkleTree.ledger(suite);
    List<ByteString> hashes =
        leaves.stream().map(leaf -> tree.leafHash(leaf.stub())).collect(toUnmodifiableList());
    return tree.includesAll(
        size,
        root,
        leaves.stream().map(Leaf::index).collect(toUnmodifiableList()),
        hashes,
        multiproof);
  }

  /** Returns whether the consistency path proves that the newer tree begins with this one. */
  public boolean isPrefixOf(Checkpoint newer, List<ByteString> path) {
    return MerkleTree.ledger(suite).isPrefix(size, root, newer.size, newer.root, path);
  }

  boolean isOf(String origin, Suite suite) {
    return this.origin.equals(origin) && this.suite == suite;
  }

  String body() {
    return body;
  }

  ByteString membersDigest() {
    return membersDigest;
  }

  Map<Signer, ByteString> signatures() {
    return signatures;
  }

  boolean signaturesAscend() {
    return List.copyOf(signatures.keySet())
        .equals(signatures.keySet().stream().sorted().collect(toUnmodifiableList()));
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Checkpoint that && body.equals(that.body);
  }

  @Override
  public int hashCode() {
    return body.hashCode();
  }

  @Override
  public String toString() {
    return "size " + size + ", root " + Hex.toHexString(root.toByteArray());
  }
}
