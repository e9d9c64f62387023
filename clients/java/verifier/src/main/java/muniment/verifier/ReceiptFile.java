package muniment.verifier;

import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import muniment.v1.Evidence;
import muniment.v1.Evidence.KeyBinding;
import muniment.v1.Evidence.ReceiptExtra;

/** A receipt's parts, well-formed but not verified: rows 1 to 7. */
record ReceiptFile(
    Suite suite,
    long index,
    List<ByteString> path,
    Checkpoint checkpoint,
    ReceiptExtra extra,
    List<Handover> handovers) {
  static final int BYTES_MAX = 4 << 20;

  private static final Map<String, Suite> TITLES =
      Map.of(
          "c2sp.org/tlog-proof@v1", Suite.SHA256,
          "muniment/proof@v1 blake3", Suite.BLAKE3,
          "muniment/proof@v1 sm3", Suite.SM3);

  /** The text of the next epoch's member list, and the checkpoint that both epochs signed. */
  record Handover(ByteString members, Checkpoint checkpoint) {
    static List<Handover> parseAll(List<Evidence.Handover> messages)
        throws InvalidEvidenceException {
      List<Handover> handovers = new ArrayList<>();
      for (Evidence.Handover each : messages) {
        handovers.add(new Handover(each.getMembers(), Checkpoint.parse(each.getCheckpoint())));
      }
      return handovers;
    }
  }

  static ReceiptFile parse(ByteString bytes) throws InvalidEvidenceException {
    String text = Lines.text(bytes, BYTES_MAX);
    String title = text.substring(0, text.indexOf('\n'));
    boolean isReceipt =
        title.startsWith("c2sp.org/tlog-proof@") || title.startsWith("muniment/proof@");
    require(isReceipt, MALFORMED, "the first line is not that of a receipt");
    require(TITLES.containsKey(title), UNDECIDABLE, "the receipt is of a later format");
    int end = text.indexOf("\n\n", title.length() + 1);
    require(end >= 0, MALFORMED, "the checkpoint is missing");
    Lines lines = new Lines(text.substring(title.length() + 1, end));
    ByteString message = Lines.base64(lines.take("extra "));
    long index = Lines.decimal(lines.take("index "));
    List<ByteString> path = new ArrayList<>();
    while (lines.remaining() > 0) {
      path.add(Lines.hash(lines.take("")));
    }
    checkPath(path);
    Checkpoint checkpoint = Checkpoint.parse(ByteString.copyFromUtf8(text.substring(end + 2)));
    require(checkpoint.signaturesAscend(), MALFORMED, "the signatures do not ascend");
    ReceiptExtra extra =
        Canonical.decode(ReceiptExtra.parser(), ReceiptExtra.getDescriptor(), message, MALFORMED);
    checkFields(extra);
    List<Handover> handovers = Handover.parseAll(extra.getHandoversList());
    return new ReceiptFile(TITLES.get(title), index, path, checkpoint, extra, handovers);
  }

  private static void checkFields(ReceiptExtra extra) throws InvalidEvidenceException {
    checkLength(extra.getStub(), Stub.BYTES, "the stub");
    if (extra.hasWithheld()) {
      checkLength(extra.getWithheld().getRecordDigest(), Suite.HASH_BYTES, "the record digest");
      checkLength(extra.getWithheld().getTermsDigest(), Suite.HASH_BYTES, "the terms digest");
    } else {
      checkLength(extra.getOpen().getBlind(), Leaf.BLIND_BYTES, "the blind");
    }
    checkPath(extra.getAdmission().getPathList());
    if (extra.hasBinding()) {
      KeyBinding binding = extra.getBinding();
      checkLength(binding.getStub(), Stub.BYTES, "the binding's stub");
      checkLength(binding.getRecord().getBlind(), Leaf.BLIND_BYTES, "the binding's blind");
      checkPath(binding.getPathList());
      require(binding.hasAdmission(), MALFORMED, "the binding has no admission");
      checkPath(binding.getAdmission().getPathList());
    }
  }

  private static void checkPath(List<ByteString> path) throws InvalidEvidenceException {
    require(path.size() <= MerkleTree.PATH_MAX, MALFORMED, "a path has more than 62 hashes");
    for (ByteString hash : path) {
      checkLength(hash, Suite.HASH_BYTES, "a hash");
    }
  }

  static void checkLength(ByteString bytes, int length, String what)
      throws InvalidEvidenceException {
    if (bytes.size() != length) {
      throw new InvalidEvidenceException(
          MALFORMED, what + " has " + bytes.size() + " bytes, not " + length);
    }
  }
}
