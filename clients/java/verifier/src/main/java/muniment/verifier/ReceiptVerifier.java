package muniment.verifier;

import static muniment.verifier.Outcome.TAMPERED;
import static muniment.verifier.Outcome.UNDECIDABLE;

import com.google.protobuf.ByteString;
import java.util.Objects;
import muniment.v1.Evidence.OpenRecord;
import muniment.v1.Evidence.WithheldRecord;

/**
 * Verifies receipts against a trust file, without a network. Thread-safe.
 *
 * <pre>{@code
 * ReceiptVerifier verifier = ReceiptVerifier.of(TrustFile.read(Path.of("trust.json")));
 * Receipt receipt = verifier.verify(Files.readAllBytes(Path.of("access.receipt")));
 * }</pre>
 */
public final class ReceiptVerifier {
  private static final int CACHED_SIGNATURES = 1024;

  private final TrustFile trust;
  private final SignatureCache cache;

  private ReceiptVerifier(TrustFile trust, SignatureCache cache) {
    this.trust = Objects.requireNonNull(trust);
    this.cache = cache;
  }

  /** Returns a verifier that checks every signature of every receipt. */
  public static ReceiptVerifier of(TrustFile trust) {
    return new ReceiptVerifier(trust, SignatureCache.NONE);
  }

  /**
   * Returns a verifier that remembers recent valid signatures. It is faster for the receipts of a
   * batch.
   */
  public static ReceiptVerifier caching(TrustFile trust) {
    return new ReceiptVerifier(trust, new SignatureCache(CACHED_SIGNATURES));
  }

  /**
   * Verifies a receipt as {@code muniment verify} does.
   *
   * @throws InvalidEvidenceException with the first step that fails
   */
  public Receipt verify(byte[] receipt) throws InvalidEvidenceException {
    ByteString text = ByteString.copyFrom(receipt);
    ReceiptFile file = ReceiptFile.parse(text);
    Checkpoint checkpoint = file.checkpoint();
    boolean isOfLedger =
        file.suite() == trust.suite() && checkpoint.isOf(trust.origin(), trust.suite());
    Step.LEDGER.require(isOfLedger, UNDECIDABLE, "the receipt is not of the trust file's ledger");
    Leaf leaf = leafOf(file);
    Step.INCLUSION.require(
        checkpoint.includes(leaf, file.path()), TAMPERED, "the path leads to another root");
    Epochs epochs =
        Step.HANDOVER.run(
            () ->
                trust
                    .epochs()
                    .following(file.handovers(), checkpoint.epoch(), file.suite(), cache));
    Epochs.Epoch epoch = Step.MEMBERS.run(() -> epochs.of(checkpoint));
    long existed = Step.COSIGNATURES.run(() -> epoch.members().verifySignatures(checkpoint, cache));
    boolean byClient =
        Step.ADMISSION.run(() -> new AdmissionCheck(trust, epochs, file, cache).verify(leaf));
    boolean ofOtherEpoch = trust.epochs().dependsOnOldKeys(checkpoint, epoch);
    return new Receipt(text, leaf, checkpoint, existed, byClient, ofOtherEpoch);
  }

  private Leaf leafOf(ReceiptFile file) throws InvalidEvidenceException {
    ByteString stub = file.extra().getStub();
    if (file.extra().hasOpen()) {
      OpenRecord open = file.extra().getOpen();
      return Leaf.open(trust, file.index(), stub, open.getBlind(), open.getRecord());
    }
    WithheldRecord digests = file.extra().getWithheld();
    return Leaf.withheld(
        trust, file.index(), stub, digests.getRecordDigest(), digests.getTermsDigest());
  }
}
