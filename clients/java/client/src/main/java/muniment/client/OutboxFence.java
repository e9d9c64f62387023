package muniment.client;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import muniment.client.OutboxTable.Origin;
import muniment.v1.Submit.Level;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a batch that was claimed before a restore from reaching the ledger after the restored
 * tables were compared with it. Its positions would then be used twice, which is flagged. Records
 * of a stream do not expire, so the relay waits until all relays and members have given up such a
 * batch. Used by one thread.
 */
final class OutboxFence {
  /** How long a relay sends a numbered batch after it has last seen the database. */
  static final Duration WRITE_TIMEOUT = Duration.ofSeconds(20);

  /**
   * This adds the 30 seconds for which a member keeps a silent connection, and the 10 for which it
   * tries to deliver a write.
   */
  private static final Duration SETTLING_TIME = WRITE_TIMEOUT.plusSeconds(40);

  private static final Logger LOG = LoggerFactory.getLogger(OutboxRelay.class);

  /** What the relay last read from the database, or null. */
  private Origin seen;

  private Deadline opening = Deadlines.after(Duration.ZERO);

  /** Whether the ledger has applied or dropped all that it accepted before the opening. */
  private boolean isFlushed;

  /** Takes the tables' present origin. */
  void note(Origin origin) {
    boolean isMoved =
        seen == null
            ? !origin.isChecked() && !origin.isNew()
            : !origin.database().equals(seen.database());
    if (isMoved || origin.isRestored() && !isSame(origin)) {
      LOG.info(
          "the outbox's database may have been restored, so rows wait for {} s",
          SETTLING_TIME.toSeconds());
      opening = Deadlines.after(SETTLING_TIME);
      isFlushed = false;
    }
    seen = origin;
  }

  boolean isSame(Origin origin) {
    return seen != null
        && origin.database().equals(seen.database())
        && origin.incarnation().equals(seen.incarnation());
  }

  /** Returns whether the tables may be compared with the ledger. */
  boolean isOpen() {
    return opening.isExpired();
  }

  /** Passes a probe through the ledger's log, behind any batch that has yet to commit. */
  void flush(MunimentClient client) {
    if (isFlushed) {
      return;
    }
    Writes writes = client.session().writes();
    Submission probe = writes.prepare(List.of(OutboxRefusals.probe()));
    probe.requestId = OutboxWindow.at(0).requestId(ByteString.EMPTY);
    probe.keepsRequestId = true;
    try {
      writes.commit(probe, Level.LEVEL_COMMITTED, client.deadline());
    } catch (RefusedException e) {
      if (e.reason() != Reason.EXPIRED) {
        throw e;
      }
      isFlushed = true;
      return;
    }
    throw Objects.requireNonNull(probe.slots.get(0).error, "the ledger accepted an id from 1970");
  }
}
