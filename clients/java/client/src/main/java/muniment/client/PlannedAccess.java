package muniment.client;

import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Record;
import muniment.verifier.Flag;
import muniment.verifier.Verdict;

/**
 * One call of {@link LedgerClient#checkAndDate}.
 *
 * <p>A revocation applies from when the leader accepted it, which is before any check can see it.
 * So the member judges at a settled instant, which precedes every change that it has not seen.
 */
final class PlannedAccess {
  /** In no grant, so it gets A08 exactly if the grant limits purposes. It is never recorded. */
  private static final String UNLISTED_PURPOSE = "muniment:unstated";

  /**
   * A check, and the status of its licence if it has one. If an undated record is allowed, the
   * check's instant is settled.
   */
  record Judged(AccessCheck check, LicenceStatus licenceStatus) {
    LedgerRecord date(LedgerRecord record) {
      return record.toBuilder().occurredAt(check.judgedAt()).build();
    }
  }

  private final LedgerRecord record;

  PlannedAccess(LedgerRecord record) {
    requireUndated(record);
    this.record = record;
  }

  static void requireUndated(LedgerRecord record) {
    if (record.occurredAt().isPresent()) {
      throw new IllegalArgumentException("the record's time is set by the check: leave it out");
    }
  }

  static UnsupportedOperationException notDelegated(LedgerClient wrapper, String method) {
    return new UnsupportedOperationException(
        wrapper.getClass().getName() + " must delegate " + method + " to the client that it wraps");
  }

  CheckedAccess check(Function<LedgerRecord, Judged> judge) {
    Judged probed = judge.apply(probe());
    if (isPurposeMissing(probed)) {
      return dated(judge.apply(record), true);
    }
    return dated(probed, false);
  }

  CompletableFuture<CheckedAccess> checkAsync(
      Function<LedgerRecord, CompletableFuture<Judged>> judge) {
    return judge
        .apply(probe())
        .thenCompose(
            probed -> {
              if (isPurposeMissing(probed)) {
                return judge.apply(record).thenApply(judged -> dated(judged, true));
              }
              return CompletableFuture.completedFuture(dated(probed, false));
            });
  }

  /** Returns the record to check first. */
  private LedgerRecord probe() {
    if (!hasNoPurpose()) {
      return record;
    }
    Record.Builder probe = record.toMessage().toBuilder();
    probe.getAccessExecutedBuilder().setPurpose(UNLISTED_PURPOSE);
    return LedgerRecord.fromMessage(probe.build());
  }

  private boolean hasNoPurpose() {
    Record message = record.toMessage();
    return message.hasAccessExecuted() && message.getAccessExecuted().getPurpose().isEmpty();
  }

  private boolean isPurposeMissing(Judged probed) {
    return hasNoPurpose() && probed.check().verdict().has(Flag.A08);
  }

  private CheckedAccess dated(Judged judged, boolean isPurposeMissing) {
    LedgerRecord dated = judged.date(record);

    long flags = judged.check().verdict().bits();
    if (judged.licenceStatus() == LicenceStatus.UNKNOWN) {
      flags |= Flag.L01.mask();
    }
    return new CheckedAccess(dated, new Verdict(flags), isPurposeMissing);
  }
}
