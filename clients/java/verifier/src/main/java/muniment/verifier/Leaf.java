package muniment.verifier;

import static muniment.verifier.InvalidEvidenceException.require;
import static muniment.verifier.Outcome.MALFORMED;
import static muniment.verifier.Outcome.TAMPERED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import java.time.Instant;
import java.util.Arrays;
import java.util.Objects;
import java.util.Optional;
import muniment.v1.RecordOuterClass;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.VerdictOuterClass.Kind;

/**
 * One leaf of the ledger whose record matches its stub. That alone does not place it in the tree: a
 * {@link Receipt} or {@link Checkpoint#includes} does. Immutable.
 */
public final class Leaf {
  static final int BLIND_BYTES = 16;

  private static final int DERIVED_BYTES = 121;
  private static final int PRUNE_BYTES = 9;

  private final long index;
  private final ByteString stubBytes;
  private final Stub stub;
  private final ByteString recordDigest;
  private final boolean withheld;
  private final Record message;

  Leaf(
      long index,
      ByteString stubBytes,
      Stub stub,
      ByteString digest,
      boolean withheld,
      Record message) {
    this.index = index;
    this.stubBytes = stubBytes;
    this.stub = stub;
    this.recordDigest = digest;
    this.withheld = withheld;
    this.message = message;
  }

  /** Checks a record's blind and bytes against its stub. */
  public static Leaf open(
      TrustFile trust, long index, ByteString stub, ByteString blind, ByteString record)
      throws InvalidEvidenceException {
    require(blind.size() == BLIND_BYTES, MALFORMED, "the blind does not have 16 bytes");
    Stub parsed = parseStub(stub);
    Record message = null;
    if (parsed.isLedgers()) {
      checkLedgerRecord(parsed, blind, record);
    } else {
      message = Step.RECORD.run(() -> decode(trust, parsed, record));
    }
    Suite suite = trust.suite();
    ByteString digest = suite.recordDigest(blind, record);
    checkContent(suite, parsed, digest, IndexTerms.digest(suite, parsed, blind, message));
    return new Leaf(index, stub, parsed, digest, false, message);
  }

  /** Checks the digests of a withheld record against its stub. */
  public static Leaf withheld(
      TrustFile trust, long index, ByteString stub, ByteString recordDigest, ByteString termsDigest)
      throws InvalidEvidenceException {
    boolean areDigests =
        recordDigest.size() == Suite.HASH_BYTES && termsDigest.size() == Suite.HASH_BYTES;
    require(areDigests, MALFORMED, "a digest does not have 32 bytes");
    Stub parsed = parseStub(stub);
    checkContent(trust.suite(), parsed, recordDigest, termsDigest);
    return new Leaf(index, stub, parsed, recordDigest, true, null);
  }

  /** Rows 9 to 11. */
  private static Stub parseStub(ByteString bytes) throws InvalidEvidenceException {
    Stub stub = Stub.parse(bytes);
    Step.RECORD.require(
        (stub.submitter() == 0) == stub.isLedgers(), TAMPERED, "submitter and kind disagree");
    boolean isExact = stub.occurredAtMs() == stub.acceptedAtMs() && !stub.has(Stub.IMPRECISE);
    Step.RECORD.require(
        isExact || !stub.isLedgers(), TAMPERED, "a record of the ledger claims another time");
    return stub;
  }

  /** Rows 12 and 13. */
  private static void checkLedgerRecord(Stub stub, ByteString blind, ByteString record)
      throws InvalidEvidenceException {
    boolean isPrune = stub.kind() == Kind.KIND_PRUNE_VALUE;
    Step.RECORD.require(
        isPrune || stub.kind() == Kind.KIND_DERIVED_VALUE, UNDECIDABLE, "the kind is unknown");
    Step.RECORD.require(
        record.size() == (isPrune ? PRUNE_BYTES : DERIVED_BYTES)
            && Arrays.equals(blind.toByteArray(), new byte[BLIND_BYTES]),
        TAMPERED,
        "a record of the ledger has a blind or the wrong length");
    boolean isKnown = !isPrune || (record.byteAt(0) & 0xff) <= Stub.CLASS_MAX;
    Step.RECORD.require(isKnown, UNDECIDABLE, "the retention class is unknown");
  }

  /** Rows 12 and 14 to 16. */
  private static Record decode(TrustFile trust, Stub stub, ByteString bytes)
      throws InvalidEvidenceException {
    require(
        stub.kind() != 0 && Record.BodyCase.forNumber(stub.kind()) != null,
        UNDECIDABLE,
        "the kind is unknown");
    Record record = Canonical.decode(Record.parser(), Record.getDescriptor(), bytes, TAMPERED);
    require(
        Integer.compareUnsigned(record.getSchemaVersion(), 1) <= 0,
        UNDECIDABLE,
        "the schema is a later one");
    require(
        record.getLedgerId().equals(trust.ledgerId()),
        UNDECIDABLE,
        "the record is of another ledger");
    require(
        record.getVisibility() != RecordOuterClass.Visibility.UNRECOGNIZED,
        UNDECIDABLE,
        "the visibility is unknown");
    long from = record.getOccurredAt().getFromMs();
    long until = record.getOccurredAt().getUntilMs();
    boolean isImprecise = Long.compareUnsigned(until, from) > 0 && until - from != 1;
    require(
        record.getBodyCase().getNumber() == stub.kind()
            && record.getSubmitter() == stub.submitter()
            && from == stub.occurredAtMs()
            && isImprecise == stub.has(Stub.IMPRECISE)
            && record.getHistoric() == stub.has(Stub.HISTORIC)
            && (record.getVisibilityValue() != 0) == stub.has(Stub.CONFIDENTIAL),
        TAMPERED,
        "the record contradicts its stub");
    return record;
  }

  /** Row 17. */
  private static void checkContent(
      Suite suite, Stub stub, ByteString recordDigest, ByteString termsDigest)
      throws InvalidEvidenceException {
    boolean matches = suite.labelled("content", recordDigest, termsDigest).equals(stub.content());
    Step.CONTENT.require(matches, TAMPERED, "the stub is that of another record");
  }

  /** Returns the leaf's position in the tree, which identifies the record. */
  public long index() {
    return index;
  }

  /** Returns the record's kind, or {@code UNRECOGNIZED} for a withheld record of a later schema. */
  public Kind kind() {
    return Objects.requireNonNullElse(Kind.forNumber(stub.kind()), Kind.UNRECOGNIZED);
  }

  /** Returns the number of the bureau that submitted the record, or 0 for the ledger itself. */
  public int submitter() {
    return stub.submitter();
  }

  /** Returns when the ledger accepted the record. */
  public Instant acceptedAt() {
    return instant(stub.acceptedAtMs());
  }

  /** Returns when the action happened, as the submitter claims. For a span, this is its start. */
  public Instant occurredAt() {
    return instant(stub.occurredAtMs());
  }

  /** Returns the flags that the rules raised. */
  public Verdict verdict() {
    return new Verdict(stub.verdict());
  }

  /**
   * Returns which flags the rules judged, or nothing if this library does not know the rules
   * version or the kind. The absence of a flag that was not judged means nothing.
   */
  public Optional<Judged> judged() {
    return Rules.judged(stub, message);
  }

  /** Returns the version of the rules that judged the record. */
  public int rulesVersion() {
    return stub.rules();
  }

  /** Returns the digest of the record's blind and bytes. */
  public ByteString recordDigest() {
    return recordDigest;
  }

  /** Returns whether the record is missing because the reader may not see it. */
  public boolean isWithheld() {
    return withheld;
  }

  /** Returns the record, unless it is withheld or the ledger wrote it. */
  public Optional<Record> message() {
    return Optional.ofNullable(message);
  }

  ByteString stub() {
    return stubBytes;
  }

  Stub parsedStub() {
    return stub;
  }

  long acceptedAtMs() {
    return stub.acceptedAtMs();
  }

  private static Instant instant(long unsignedMs) {
    return Instant.ofEpochSecond(Long.divideUnsigned(unsignedMs, 1000))
        .plusMillis(Long.remainderUnsigned(unsignedMs, 1000));
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Leaf that
        && index == that.index
        && withheld == that.withheld
        && stubBytes.equals(that.stubBytes);
  }

  @Override
  public int hashCode() {
    return Objects.hash(index, stubBytes);
  }

  @Override
  public String toString() {
    return "leaf " + index + " (" + kind() + ", bureau " + submitter() + ", " + verdict() + ")";
  }
}
