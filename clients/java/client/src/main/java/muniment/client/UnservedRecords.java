package muniment.client;

import io.grpc.Deadline;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import muniment.client.records.LedgerRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Corrects, in the background, the records of permits that no caller got. If that fails, the ledger
 * overstates what was served, which is the safe side. Thread-safe.
 */
final class UnservedRecords {
  static final String REASON = "the service got no permit, and served nothing";

  private static final Logger LOG = LoggerFactory.getLogger(UnservedRecords.class);
  private static final int RECORDS_MAX = 1024;
  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final Duration PAUSE = Duration.ofSeconds(1);

  /** One long call would give a hanging member minutes before it tries the next. */
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(30);

  private final Cluster cluster;
  private final Writes writes;
  private final PendingWrites pending;
  private final Semaphore room = new Semaphore(RECORDS_MAX);

  UnservedRecords(Cluster cluster, Writes writes, PendingWrites pending) {
    this.cluster = cluster;
    this.writes = writes;
    this.pending = pending;
  }

  /** Corrects a permit that came after its caller had given up. */
  void correct(Permit permit) {
    start(permit.record(), _ -> permit.submitted());
  }

  /**
   * Resends a record until its outcome is known, and corrects it if it is in the ledger. The leaf
   * must be trusted: a false one would mark another access as not served.
   */
  void correctIfWritten(LedgerRecord record, Submission submission) {
    start(record, deadline -> writes.writeTrusted(submission, Confirmation.COMMIT, deadline));
  }

  private void start(LedgerRecord record, Function<Deadline, Submitted> resolve) {
    if (!room.tryAcquire()) {
      warn(record, RECORDS_MAX + " others are waiting for their correction");
      return;
    }

    PendingWrites.Write write = new PendingWrites.Write();
    pending.addFollowUp(write);

    Runnable task =
        () -> {
          try {
            resolveAndCorrect(record, resolve);
          } finally {
            room.release();
            pending.remove(write);
          }
        };
    Thread.ofVirtual().name("muniment-correction").start(task);
  }

  private void resolveAndCorrect(LedgerRecord record, Function<Deadline, Submitted> resolve) {
    Deadline end = Deadlines.after(TIMEOUT);
    try {
      long leaf = repeat(resolve, end).leaf();

      Submission correction = writes.prepare(List.of(Permit.correction(record, leaf, REASON)));
      repeat(deadline -> writes.write(List.of(correction), Confirmation.COMMIT, deadline), end);
    } catch (MunimentException | InterruptedException e) {
      boolean wasNeverAllowed =
          e instanceof RefusedException refusal && refusal.reason() == Reason.CONDITION_FAILED;
      if (!wasNeverAllowed) {
        warn(record, e.getMessage());
      }
    }
  }

  /** Repeats a call that is safe to repeat, for as long as its outcome is open. */
  private <T> T repeat(Function<Deadline, T> call, Deadline end) throws InterruptedException {
    while (true) {
      try {
        return call.apply(end.minimum(Deadlines.after(CALL_TIMEOUT)));
      } catch (OutcomeUnknownException | ReceiptUnavailableException | UnavailableException e) {
        cluster.pause(PAUSE.toNanos());
        if (end.isExpired() || cluster.isClosed()) {
          throw e;
        }
      }
    }
  }

  private static void warn(LedgerRecord record, String why) {
    var message = record.toMessage();
    String subject =
        message.hasLicenceUsed()
            ? "a use of a licence of " + message.getLicenceUsed().getIssuer()
            : "exchange " + message.getAccessExecuted().getExchange();
    LOG.warn(
        "The ledger may show {} at {} as served, although it got no permit: {}",
        subject,
        record.occurredAt().orElseThrow(),
        why);
  }
}
