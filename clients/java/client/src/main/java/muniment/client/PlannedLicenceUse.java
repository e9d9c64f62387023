package muniment.client;

import java.util.Optional;
import java.util.function.Function;
import muniment.client.PlannedAccess.Judged;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.LicenceUse;
import muniment.v1.RecordOuterClass.Record;
import muniment.verifier.Flag;
import muniment.verifier.Verdict;

/** One call of {@link LedgerClient#checkLicence}. */
final class PlannedLicenceUse {
  /** The flags of a late or early report. They say nothing about a licence at a given time. */
  private static final long REPORTING_FLAGS = Flag.T01.mask() | Flag.T02.mask();

  private final LedgerRecord record;

  PlannedLicenceUse(LedgerRecord record) {
    Record message = record.toMessage();
    if (!message.hasLicenceUsed()) {
      throw new IllegalArgumentException(
          "a licence check needs the use of a licence, not " + message.getBodyCase());
    }

    boolean hasMode = message.getLicenceUsed().getMode() != LicenceUse.LICENCE_USE_UNSPECIFIED;
    this.record = hasMode ? record : withModeChecked(record);
  }

  LicenceCheck check(Function<LedgerRecord, Judged> judge) {
    Judged judged = judge.apply(record);

    LicenceCheck checked =
        new LicenceCheck(
            judged.licenceStatus(),
            new Verdict(judged.check().verdict().bits() & ~REPORTING_FLAGS),
            judged.check().judgedAt(),
            Optional.empty(),
            Optional.empty());
    if (record.occurredAt().isPresent() || checked.isConsentMissing()) {
      return checked;
    }

    LedgerRecord use = checked.isAllowed() ? record : withModeChecked(record);
    return checked.withRecord(judged.date(use));
  }

  private static LedgerRecord withModeChecked(LedgerRecord record) {
    Record.Builder changed = record.toMessage().toBuilder();
    changed.getLicenceUsedBuilder().setMode(LicenceUse.LICENCE_USE_CHECKED);
    return LedgerRecord.fromMessage(changed.build());
  }
}
