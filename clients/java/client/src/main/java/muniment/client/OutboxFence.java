package muniment.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.LongSupplier;
import muniment.client.OutboxTable.Origin;
import muniment.v1.Submit.Level;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a batch that was claimed before a restore from reaching the ledger after the restored
 * tables were compared with it. Its positions would then be used twice, which is flagged. So each
 * batch has a deadline, and the comparison waits until the ledger's time has passed all deadlines
 * from before the restore. Used by one thread.
 */
final class OutboxFence {
  /** How long a relay sends a numbered batch after it has last seen the database. */
  static final Duration WRITE_TIMEOUT = Duration.ofSeconds(20);

  /** How much of the ledger's time a batch has until its deadline. */
  static final long LIFETIME_MS = 50_000;

  /**
   * The wait for ledgers before rules version 4, which ignore deadlines. It adds the 30 seconds for
   * which a member keeps a silent connection, and the 10 for which it tries to deliver a write.
   */
  static final Duration SETTLING_TIME = WRITE_TIMEOUT.plusSeconds(40);

  private static final Logger LOG = LoggerFactory.getLogger(OutboxRelay.class);

  private final Duration settlingTime;

  /** What the relay last read from the database, or null. */
  private Origin seen;

  /** The latest known time of an applied entry, or 0. */
  private long ledgerTimeMs;

  /** Null while the fence is open. */
  private Deadline opening;

  /** 0 until the ledger has reported its time after the restore. */
  private long lastDeadlineMs;

  OutboxFence(Duration settlingTime) {
    this.settlingTime = settlingTime;
  }

  /** Takes the tables' present origin. */
  void note(Origin origin) {
    boolean isMoved =
        seen == null
            ? !origin.isChecked() && !origin.isNew()
            : !origin.database().equals(seen.database());
    if (isMoved || origin.isRestored() && !isSame(origin)) {
      LOG.info(
          "the outbox's database may have been restored, so rows wait for {} s",
          settlingTime.toSeconds());
      opening = Deadlines.after(settlingTime);
      lastDeadlineMs = 0;
    }
    seen = origin;
  }

  boolean isSame(Origin origin) {
    return seen != null
        && origin.database().equals(seen.database())
        && origin.incarnation().equals(seen.incarnation());
  }

  /** Returns whether the tables may be compared with the ledger. */
  boolean isOpen(LongSupplier flush) {
    if (opening == null) {
      return true;
    }
    boolean isSettled = opening.isExpired();
    if (lastDeadlineMs != 0 && !isSettled) {
      return false;
    }
    long nowMs = flush.getAsLong();
    follow(nowMs);
    if (lastDeadlineMs == 0) {
      lastDeadlineMs = nowMs + LIFETIME_MS;
    }
    if (isSettled && nowMs > lastDeadlineMs) {
      opening = null;
    }
    return opening == null;
  }

  boolean knowsTime() {
    return ledgerTimeMs != 0;
  }

  /** Takes the time of an applied entry, and returns whether it is later than the known one. */
  boolean follow(long timeMs) {
    boolean isLater = timeMs > ledgerTimeMs;
    ledgerTimeMs = Math.max(ledgerTimeMs, timeMs);
    return isLater;
  }

  /** Returns the request id of a batch. Call it before the last look at the database. */
  ByteString deadline() {
    ByteBuffer id = ByteBuffer.allocate(16).putLong((ledgerTimeMs + LIFETIME_MS) << 16 | 0x7000);
    return ByteString.copyFrom(id.put((byte) 0x80).put("expires".getBytes(US_ASCII)).array());
  }

  /**
   * Passes a probe through the ledger's log, behind any batch that has yet to commit, and returns
   * its time.
   */
  static long flush(MunimentClient client) {
    Writes writes = client.session().writes();
    Submission probe = writes.prepare(List.of(OutboxRefusals.probe()));
    probe.keep(OutboxWindow.at(0).requestId(ByteString.EMPTY));
    try {
      writes.commit(probe, Level.LEVEL_COMMITTED, client.deadline());
    } catch (RefusedException e) {
      if (OutboxRefusals.timeOfExpiry(e) == 0) {
        throw e;
      }
      return OutboxRefusals.timeOfExpiry(e);
    }
    throw Objects.requireNonNull(probe.slots.get(0).error, "the ledger accepted an id from 1970");
  }
}
