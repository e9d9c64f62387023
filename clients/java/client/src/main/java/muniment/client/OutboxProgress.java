package muniment.client;

import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs and counts what a relay does. Thread-safe. */
final class OutboxProgress {
  private static final Logger LOG = LoggerFactory.getLogger(OutboxRelay.class);

  private Exception error;
  private Instant lastSuccess;
  private long sent;
  private long setAside;

  synchronized void succeeded() {
    error = null;
    lastSuccess = Instant.now();
  }

  synchronized void failed(Exception cause) {
    error = cause;
    LOG.warn("the outbox relay failed, and will try again: {}", cause.toString());
  }

  synchronized void sent(int rows) {
    sent += rows;
  }

  synchronized void setAside(long rowId, String reason) {
    setAside++;
    LOG.error("the ledger refused row {} of the outbox, which is set aside: {}", rowId, reason);
  }

  synchronized OutboxStatus status() {
    return new OutboxStatus(
        Optional.ofNullable(error), Optional.ofNullable(lastSuccess), sent, setAside);
  }
}
