package muniment.verifier;

import static java.util.stream.Collectors.toUnmodifiableList;
import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.TAMPERED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.stream.Stream;

/**
 * The known member lists, consecutive and ascending. Every look-up of an epoch's members is here.
 */
record Epochs(List<Epoch> all) {
  /**
   * An epoch's members, and the size and root of its last checkpoint if the trust file has them.
   */
  record Epoch(MemberList members, long lastSize, ByteString lastRoot) {
    Epoch(MemberList members) {
      this(members, Long.MAX_VALUE, ByteString.EMPTY);
    }
  }

  MemberList newest() {
    return all.get(all.size() - 1).members();
  }

  /** Returns whether a checkpoint is neither of the newest epoch nor the last one of its own. */
  boolean dependsOnOldKeys(Checkpoint checkpoint, Epoch epoch) {
    return checkpoint.epoch() != newest().epoch() && checkpoint.size() != epoch.lastSize();
  }

  /** Row 29. */
  MemberList inForceAt(long leaf) throws InvalidEvidenceException {
    for (int i = all.size() - 1; i >= 0; i--) {
      if (all.get(i).members().from() <= leaf) {
        return all.get(i).members();
      }
    }
    throw new InvalidEvidenceException(UNDECIDABLE, "the members at leaf " + leaf + " are unknown");
  }

  /** Rows 23 and 24. */
  Epoch of(Checkpoint checkpoint) throws InvalidEvidenceException {
    long position = checkpoint.epoch() - all.get(0).members().epoch();
    if (position < 0 || position >= all.size()) {
      String epoch = Long.toUnsignedString(checkpoint.epoch());
      throw new InvalidEvidenceException(
          UNDECIDABLE, "epoch " + epoch + " is unknown: get a newer trust file");
    }
    Epoch epoch = all.get((int) position);
    long size = checkpoint.size();
    long end =
        position + 1 < all.size() ? all.get((int) position + 1).members().from() : Long.MAX_VALUE;
    boolean namesList = epoch.members().digest().equals(checkpoint.membersDigest());
    require(
        namesList || namesKeyOf(checkpoint),
        UNDECIDABLE,
        "no known key signed the checkpoint: it is forged, or of another ledger with this origin");
    require(namesList, TAMPERED, "the checkpoint names another member list");
    require(
        epoch.members().from() <= size && size < end,
        TAMPERED,
        "the checkpoint is outside its epoch");
    require(
        size < epoch.lastSize()
            || (size == epoch.lastSize() && checkpoint.root().equals(epoch.lastRoot())),
        TAMPERED,
        "the checkpoint contradicts the last one of its epoch");
    return epoch;
  }

  /** Returns whether a signature line of the checkpoint has the name and ID of a member's key. */
  private boolean namesKeyOf(Checkpoint checkpoint) {
    return all.stream()
        .flatMap(epoch -> epoch.members().members().stream())
        .flatMap(member -> member.noteKeys().stream())
        .anyMatch(key -> checkpoint.signatures().containsKey(key.signer()));
  }

  /** Rows 19 to 22. Returns these epochs and those that the handovers add, up to the last one. */
  Epochs following(
      List<ReceiptFile.Handover> handovers, long last, Suite suite, SignatureCache cache)
      throws InvalidEvidenceException {
    Epochs known = this;
    Checkpoint previous = null;
    for (ReceiptFile.Handover handover : handovers) {
      long epoch = handover.checkpoint().epoch();
      boolean ascends = previous == null || Long.compareUnsigned(previous.epoch(), epoch) < 0;
      require(
          ascends && Long.compareUnsigned(epoch, last) <= 0,
          TAMPERED,
          "a handover is out of order");
      previous = handover.checkpoint();
      if (Long.compareUnsigned(epoch, known.newest().epoch()) > 0) {
        known = known.after(handover, suite, cache);
      }
    }
    return known;
  }

  private Epochs after(ReceiptFile.Handover handover, Suite suite, SignatureCache cache)
      throws InvalidEvidenceException {
    MemberList old = newest();
    Checkpoint checkpoint = handover.checkpoint();
    require(checkpoint.epoch() == old.epoch() + 1, UNDECIDABLE, "a handover is missing");
    require(checkpoint.isOf(old.origin(), suite), UNDECIDABLE, "a handover is of another ledger");
    MemberList next;
    try {
      next = MemberList.parse(handover.members(), suite);
    } catch (InvalidEvidenceException e) {
      // Members never sign a malformed list, so it was changed.
      throw new InvalidEvidenceException(
          e.outcome() == MALFORMED ? TAMPERED : e.outcome(), e.reason());
    }
    boolean follows = next.epoch() == checkpoint.epoch() && next.origin().equals(old.origin());
    require(
        follows && old.from() < next.from() && next.from() <= checkpoint.size(),
        TAMPERED,
        "a handover is not to the next epoch");
    require(
        next.digest().equals(checkpoint.membersDigest()),
        TAMPERED,
        "a handover names another member list");
    require(checkpoint.signaturesAscend(), TAMPERED, "a handover's signatures do not ascend");
    old.verifySignatures(checkpoint, cache);
    next.verifySignatures(checkpoint, cache);
    return new Epochs(
        Stream.concat(all.stream(), Stream.of(new Epoch(next))).collect(toUnmodifiableList()));
  }
}
