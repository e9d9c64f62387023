package muniment.client;

import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs and counts what a relay does. Thread-safe. */
final class OutboxProgress {
  private static final Logger LOG = LoggerFactory.getLogger(OutboxRelay.class);

  private Throwable error;
  private Instant lastSuccess;
  private long sent;
  private long setAside;

  synchronized void succeeded() {
    error = null;
    lastSuccess = Instant.now();
  }

  synchronized void failed(Throwable cause) {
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
    Optional<Exception> failure = Optional.ofNullable(error).map(OutboxProgress::asException);
    return new OutboxStatus(failure, Optional.ofNullable(lastSuccess), sent, setAside);
  }

  private static Exception asException(Throwable failure) {
    return failure instanceof Exception exception ? exception : new ExecutionException(failure);
  }
}
