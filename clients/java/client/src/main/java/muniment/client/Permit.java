package muniment.client;

import java.util.function.Function;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Corrected;
import muniment.v1.RecordOuterClass.Leaf;
import muniment.v1.RecordOuterClass.Record;

/**
 * An access or a licence's use that the ledger has allowed and recorded. Whoever holds it may serve
 * the data, or rely on the licence. See {@link LedgerClient#permit}.
 */
public final class Permit {
  private final LedgerRecord record;
  private final Submitted submitted;
  private final Function<LedgerRecord, Submitted> submitCorrection;

  Permit(
      LedgerRecord record,
      Submitted submitted,
      Function<LedgerRecord, Submitted> submitCorrection) {
    this.record = record;
    this.submitted = submitted;
    this.submitCorrection = submitCorrection;
  }

  /** Returns the record, with its time and the grant that it cites. */
  public LedgerRecord record() {
    return record;
  }

  /** Returns the record's leaf, and its receipt if the call waited for one. */
  public Submitted submitted() {
    return submitted;
  }

  /**
   * Records that nothing was served after all, which frees the access's rows. An access is
   * corrected to have failed, and a licence to have been only checked. Do not call it if any data
   * may have left.
   *
   * <p>It waits as the permit did, and has the errors of {@link LedgerClient#submit(LedgerRecord)}.
   *
   * @param reason free text without personal data
   * @return the correction
   */
  public Submitted notServed(String reason) {
    return submitCorrection.apply(correction(record, submitted.leaf(), reason));
  }

  /** Returns the correction which says that the record at this leaf was not served. */
  static LedgerRecord correction(LedgerRecord record, long leaf, String reason) {
    Record target = record.toMessage();

    Corrected.Builder corrected =
        Corrected.newBuilder().setTarget(Leaf.newBuilder().setIndex(leaf)).setReason(reason);
    if (target.hasLicenceUsed()) {
      corrected.setField("mode").setValue("LICENCE_USE_CHECKED");
    } else {
      corrected.setField("outcome").setValue("OUTCOME_FAILED");
    }

    return LedgerRecord.fromMessage(
        Record.newBuilder()
            .setActor(target.getActor())
            .setRegion(target.getRegion())
            .setVisibilityValue(target.getVisibilityValue())
            .setSupervisor(target.getSupervisor())
            .setCorrected(corrected)
            .build());
  }

  @Override
  public String toString() {
    return "permit at leaf " + submitted.leaf();
  }
}
