package muniment.verifier;

import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.TAMPERED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The voters of one epoch. {@code from} is the tree size at which the epoch begins. */
record MemberList(
    String origin, long epoch, long from, int quorum, ByteString digest, List<Member> members) {
  static final String TITLE = "muniment/v1/members";
  static final int MEMBERS_MAX = 32;

  private static final Pattern EPOCH =
      Pattern.compile("epoch ([^ ]+) from ([^ ]+) q ([^ ]+) f ([^ ]+)");
  private static final Pattern MEMBER =
      Pattern.compile("([^ ]+) ([a-z0-9.-]{1,64}) ([^ ]+) ([^ ]+) ([^ ]+) ([^ ]+)");

  /** One voter. Its note keys are the cosigning key and, in sha256 ledgers, the log key. */
  record Member(
      long bureau, String code, long nodeId, Ed25519Key admissionKey, List<NoteKey> noteKeys) {}

  static MemberList parse(ByteString bytes, Suite suite) throws InvalidEvidenceException {
    String text = Lines.text(bytes, ReceiptFile.BYTES_MAX);
    Lines lines = new Lines(text.substring(0, text.length() - 1));
    String title = lines.take("");
    require(
        title.startsWith("muniment/") && title.endsWith("/members"),
        MALFORMED,
        "expected a member list");
    require(title.equals(TITLE), UNDECIDABLE, "the member list is of a later format");
    require(
        lines.remaining() <= 2 + MEMBERS_MAX,
        UNDECIDABLE,
        "the member list has more than " + MEMBERS_MAX + " members");
    String origin = lines.takeOrigin();
    Matcher numbers = Lines.match(EPOCH, lines.take(""), "the epoch line");
    long epoch = Lines.decimal(numbers.group(1));
    long from = Lines.decimal(numbers.group(2), MerkleTree.SIZE_MAX);
    int count = lines.remaining();
    int quorum = (int) Lines.decimal(numbers.group(3), count);
    long faults = Lines.decimal(numbers.group(4));
    require((epoch == 0) == (from == 0), MALFORMED, "only epoch 0 begins at size 0");
    require(
        count > 0 && faults == (count - 1) / 3,
        MALFORMED,
        "f does not match the number of members");
    require(quorum >= (count + faults + 2) / 2, MALFORMED, "q is too small");

    List<Member> members = new ArrayList<>();
    Set<List<Object>> seen = new HashSet<>();
    long previous = 0;
    while (lines.remaining() > 0) {
      Member member = parseMember(lines.take(""), origin, suite);
      require(member.bureau() > previous, MALFORMED, "bureau numbers do not ascend from 1");
      previous = member.bureau();
      boolean distinct =
          seen.add(List.of("code", member.code()))
              && seen.add(List.of("node", member.nodeId()))
              && seen.add(List.of("admission", member.admissionKey().bytes()));
      for (NoteKey key : member.noteKeys()) {
        distinct &=
            seen.add(List.of(key.type(), key.key().bytes())) && seen.add(List.of(key.signer()));
      }
      require(distinct, MALFORMED, "two members share a code, a node id or a key");
      members.add(member);
    }
    return new MemberList(origin, epoch, from, quorum, suite.hash(bytes), List.copyOf(members));
  }

  private static Member parseMember(String line, String origin, Suite suite)
      throws InvalidEvidenceException {
    Matcher words = Lines.match(MEMBER, line, "a member");
    String code = words.group(2);
    long nodeId = Lines.decimal(words.group(3));
    require(nodeId != 0, MALFORMED, "a node id is 0");
    Optional<Ed25519Key> admissionKey = Ed25519Key.of(Lines.base64(words.group(5)));
    require(admissionKey.isPresent(), MALFORMED, "the admission key of " + code + " is invalid");
    NoteKey cosigning =
        NoteKey.parse(words.group(4), origin + "/" + code, NoteKey.cosigningType(suite));
    boolean hasLogKey = !words.group(6).equals("-");
    require(
        hasLogKey == (suite == Suite.SHA256),
        MALFORMED,
        "members have log keys exactly in sha256 ledgers");
    List<NoteKey> keys =
        hasLogKey
            ? List.of(cosigning, NoteKey.parse(words.group(6), origin, NoteKey.LOG))
            : List.of(cosigning);
    return new Member(
        Lines.decimal(words.group(1), 0xffff_ffffL), code, nodeId, admissionKey.get(), keys);
  }

  Optional<Member> withAdmissionKey(ByteString key) {
    return members.stream().filter(member -> member.admissionKey().bytes().equals(key)).findFirst();
  }

  Optional<Member> ofBureau(int bureau) {
    return members.stream().filter(member -> (int) member.bureau() == bureau).findFirst();
  }

  boolean hasBureau(int bureau) {
    return ofBureau(bureau).isPresent();
  }

  /** Verifies a checkpoint's signatures. Returns the second in which it existed at the latest. */
  long verifySignatures(Checkpoint checkpoint, SignatureCache cache)
      throws InvalidEvidenceException {
    List<Long> times = new ArrayList<>();
    for (Member member : members) {
      for (NoteKey key : member.noteKeys()) {
        ByteString signature = checkpoint.signatures().get(key.signer());
        if (signature != null) {
          long seconds = key.verify(checkpoint.body(), signature, cache);
          if (!key.isLogKey()) {
            times.add(seconds);
          }
        }
      }
    }
    require(
        times.size() >= quorum,
        TAMPERED,
        times.size() + " bureaus signed, but " + quorum + " must");
    Collections.sort(times);
    int faults = (members.size() - 1) / 3;
    return times.get(Math.min(quorum, Math.max(faults, 1) + 1) - 1);
  }
}
