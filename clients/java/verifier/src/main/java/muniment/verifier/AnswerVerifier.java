package muniment.verifier;

import static java.util.stream.Collectors.toUnmodifiableList;
import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.TAMPERED;
import static muniment.verifier.Outcome.UNDECIDABLE;
import static muniment.verifier.ReceiptFile.checkLength;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import muniment.v1.Answer.AnswerHead;
import muniment.v1.Answer.AnswerPage;
import muniment.v1.Answer.AnswerRecord;
import muniment.v1.Answer.AnswerSignature;
import muniment.v1.Answer.Question;
import muniment.v1.Evidence.OpenRecord;
import muniment.v1.Evidence.WithheldRecord;
import muniment.verifier.MemberList.Member;

/**
 * Verifies the pages of one answer in order, without a network. Not thread-safe. For a saved
 * answer, use {@link AnswerFile}.
 *
 * <pre>{@code
 * AnswerVerifier answer = AnswerVerifier.of(trust, head);
 * for (AnswerPage page : pages) {
 *   leaves.addAll(answer.page(page));
 * }
 * answer.finish();
 * }</pre>
 */
public final class AnswerVerifier {
  private static final int PAGE_RECORDS_MAX = 1000;

  private final TrustFile trust;
  private final boolean needsSignatures;
  private final Question question;
  private final Conditions conditions;
  private final Checkpoint checkpoint;
  private final Epochs.Epoch epoch;
  private final Set<Member> signers = new HashSet<>();
  private long next;

  private AnswerVerifier(TrustFile trust, AnswerHead head, boolean needsSignatures)
      throws InvalidEvidenceException {
    this.trust = trust;
    this.needsSignatures = needsSignatures;
    Suite suite = trust.suite();
    question = head.getQuestion();
    conditions = new Conditions(suite, question);
    Checkpoint parsed = Checkpoint.parse(head.getCheckpoint());
    var handovers = ReceiptFile.Handover.parseAll(head.getHandoversList());
    Step.LEDGER.require(
        parsed.isOf(trust.origin(), suite),
        UNDECIDABLE,
        "the answer is not of the trust file's ledger");
    Epochs epochs =
        Step.HANDOVER.run(
            () -> trust.epochs().following(handovers, parsed.epoch(), suite, SignatureCache.NONE));
    Epochs.Epoch found = Step.MEMBERS.run(() -> epochs.of(parsed));
    Step.COSIGNATURES.run(() -> found.members().verifySignatures(parsed, SignatureCache.NONE));
    checkpoint = parsed;
    epoch = found;
  }

  /** Verifies an answer's checkpoint, and returns a verifier for its pages. */
  public static AnswerVerifier of(TrustFile trust, AnswerHead head)
      throws InvalidEvidenceException {
    return new AnswerVerifier(trust, head, true);
  }

  /**
   * As {@link #of}, for pages without signatures. Each record is still proven, but nothing shows
   * that none is missing.
   */
  public static AnswerVerifier unproven(TrustFile trust, AnswerHead head)
      throws InvalidEvidenceException {
    return new AnswerVerifier(trust, head, false);
  }

  /**
   * Verifies the next page, and returns its leaves in order. There may be none.
   *
   * @throws InvalidEvidenceException with the first step that fails; the verifier is unchanged
   */
  public List<Leaf> page(AnswerPage page) throws InvalidEvidenceException {
    Statement statement = Statement.parse(page.getStatement());
    checkFields(page);
    checkStatement(statement, page.getRecordsList());
    List<Member> signed = needsSignatures ? signersOf(page) : List.of();
    List<Leaf> leaves = new ArrayList<>();
    for (AnswerRecord record : page.getRecordsList()) {
      leaves.add(matchOf(record));
    }
    Step.INCLUSION.require(
        leaves.isEmpty()
            ? page.getHashesCount() == 0
            : checkpoint.includesAll(leaves, page.getHashesList()),
        TAMPERED,
        "a page's multiproof leads to another root");
    next = statement.until();
    signers.addAll(signed);
    return List.copyOf(leaves);
  }

  /** Checks that no page is missing at the end. */
  public void finish() throws InvalidEvidenceException {
    Step.RANGE.require(
        !needsPage(), TAMPERED, "the pages end at leaf " + next + " of " + checkpoint.size());
  }

  /** Returns whether the pages so far end before the checkpoint's tree does. */
  public boolean needsPage() {
    return next < checkpoint.size();
  }

  /** Returns the leaf at which the next page must start. */
  public long nextLeaf() {
    return next;
  }

  /** Returns the question. */
  public Question question() {
    return question;
  }

  /** Returns the checkpoint up to which the question is answered. */
  public Checkpoint checkpoint() {
    return checkpoint;
  }

  /** Returns the codes of the bureaus that signed any page so far, ascending by bureau number. */
  public List<String> signers() {
    return epoch.members().members().stream()
        .filter(signers::contains)
        .map(Member::code)
        .collect(toUnmodifiableList());
  }

  /** As {@link Receipt#dependsOnOldKeys}. */
  public boolean dependsOnOldKeys() {
    return trust.epochs().dependsOnOldKeys(checkpoint, epoch);
  }

  private static void checkFields(AnswerPage page) throws InvalidEvidenceException {
    require(
        page.getRecordsCount() <= PAGE_RECORDS_MAX,
        MALFORMED,
        "a page has more than 1,000 records");
    for (AnswerRecord record : page.getRecordsList()) {
      checkLength(record.getStub(), Stub.BYTES, "a stub");
      if (record.hasWithheld()) {
        checkLength(record.getWithheld().getRecordDigest(), Suite.HASH_BYTES, "a record digest");
        checkLength(record.getWithheld().getTermsDigest(), Suite.HASH_BYTES, "a terms digest");
      } else {
        checkLength(record.getOpen().getBlind(), Leaf.BLIND_BYTES, "a blind");
      }
    }
    for (ByteString hash : page.getHashesList()) {
      checkLength(hash, Suite.HASH_BYTES, "a hash");
    }
  }

  private void checkStatement(Statement statement, List<AnswerRecord> records)
      throws InvalidEvidenceException {
    Step.STATEMENT.require(
        statement.ledgerId().equals(trust.ledgerId())
            && statement.size() == checkpoint.size()
            && statement.root().equals(checkpoint.root()),
        TAMPERED,
        "a page is about another ledger or checkpoint");
    Step.QUESTION.require(
        statement.questionDigest().equals(trust.suite().questionDigest(question)),
        TAMPERED,
        "a page answers another question");
    Step.RANGE.require(
        statement.from() == next
            && next < statement.until()
            && statement.until() <= checkpoint.size(),
        TAMPERED,
        "a page does not cover a range of the tree that starts at leaf " + next);
    Step.LEAVES.require(
        statement.names(trust.suite(), records),
        TAMPERED,
        "a page's records are not those that its statement names");
  }

  private List<Member> signersOf(AnswerPage page) throws InvalidEvidenceException {
    MemberList members = epoch.members();
    ByteString input =
        ByteString.copyFromUtf8("muniment/v1/answer\0" + members.origin() + "\n")
            .concat(page.getStatement());
    List<Member> signed = new ArrayList<>();
    long previous = -1;
    for (AnswerSignature each : page.getSignaturesList()) {
      long bureau = Integer.toUnsignedLong(each.getBureau());
      Step.SIGNATURES.require(previous < bureau, TAMPERED, "a page's signatures do not ascend");
      previous = bureau;
      Optional<Member> signer =
          members
              .ofBureau(each.getBureau())
              .filter(member -> member.admissionKey().verifies(input, each.getSignature()));
      Step.SIGNATURES.require(
          signer.isPresent(), TAMPERED, "a page's signature of bureau " + bureau + " is invalid");
      signed.add(signer.get());
    }
    Step.SIGNATURES.require(
        signed.size() >= members.quorum(),
        TAMPERED,
        signed.size() + " bureaus signed a page, but " + members.quorum() + " must");
    return signed;
  }

  private Leaf matchOf(AnswerRecord record) throws InvalidEvidenceException {
    long index = record.getLeafIndex();
    try {
      Leaf leaf = leafOf(record);
      Step.MATCH.require(
          !leaf.isWithheld() || !conditions.needRecords(),
          TAMPERED,
          "the record is withheld, but this question returns only readable records");
      Step.MATCH.require(
          conditions.match(leaf), TAMPERED, "the record does not match the question");
      return leaf;
    } catch (InvalidEvidenceException e) {
      throw new InvalidEvidenceException(
          e.step(), e.outcome(), "leaf " + index + ": " + e.reason());
    }
  }

  private Leaf leafOf(AnswerRecord record) throws InvalidEvidenceException {
    long index = record.getLeafIndex();
    if (record.hasOpen()) {
      OpenRecord open = record.getOpen();
      return Leaf.open(trust, index, record.getStub(), open.getBlind(), open.getRecord());
    }
    WithheldRecord digests = record.getWithheld();
    return Leaf.withheld(
        trust, index, record.getStub(), digests.getRecordDigest(), digests.getTermsDigest());
  }
}
