package muniment.client;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Record;
import muniment.verifier.Flag;

/**
 * One call of {@link LedgerClient#checkAndDate}.
 *
 * <p>A revocation applies from when the leader accepted it, which is before any check can see it.
 * So an allowed access claims a span that starts before every change that the check may have
 * missed: the rules judge a span by its most favourable instant. A denied access claims the exact
 * time, because a span could clear its flags.
 */
final class PlannedAccess {
  /**
   * How long before a check the leader may have accepted a change that the check did not see.
   * Members raise an alarm if the leader's timestamps are further from their clocks.
   */
  private static final Duration CLOCK_MARGIN = Duration.ofSeconds(10);

  /** In no grant, so it gets A08 exactly if the grant limits purposes. It is never recorded. */
  private static final String UNLISTED_PURPOSE = "muniment:unstated";

  private final LedgerRecord record;
  private final long startedNanos = System.nanoTime();

  PlannedAccess(LedgerRecord record) {
    if (record.occurredAt().isPresent()) {
      throw new IllegalArgumentException("the record's time is set by the check: leave it out");
    }
    this.record = record;
  }

  CheckedAccess check(LedgerClient client) {
    AccessCheck probed = client.checkAccess(probe());
    if (isPurposeMissing(probed)) {
      return dated(client.checkAccess(record), true);
    }
    return dated(probed, false);
  }

  CompletableFuture<CheckedAccess> checkAsync(LedgerClient client) {
    return client
        .checkAccessAsync(probe())
        .thenCompose(
            probed -> {
              if (isPurposeMissing(probed)) {
                return client.checkAccessAsync(record).thenApply(check -> dated(check, true));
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

  private boolean isPurposeMissing(AccessCheck probed) {
    return hasNoPurpose() && probed.verdict().has(Flag.A08);
  }

  private CheckedAccess dated(AccessCheck check, boolean isPurposeMissing) {
    LedgerRecord.Builder dated = record.toBuilder();
    if (check.verdict().isClean()) {
      // The member's state may be as old as the call.
      Duration length = CLOCK_MARGIN.plusNanos(System.nanoTime() - startedNanos);
      Instant end = check.judgedAt().plusMillis(1);
      dated.occurredBetween(end.minus(length), end);
    } else {
      dated.occurredAt(check.judgedAt());
    }
    return new CheckedAccess(dated.build(), check.verdict(), isPurposeMissing);
  }
}
