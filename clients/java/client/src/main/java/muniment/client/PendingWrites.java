package muniment.client;

import io.grpc.Deadline;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The writes that a client has accepted and not finished, for which closing waits. Thread-safe. */
final class PendingWrites {
  private static final Logger LOG = LoggerFactory.getLogger(PendingWrites.class);

  /** How long writes have to report their failure once the connections are closed. */
  private static final Duration FAILURE_TIMEOUT = Duration.ofSeconds(2);

  /** One call, or one writer. */
  static class Write {
    /** The thread that runs the write and its callbacks, or null while it is queued. */
    volatile Thread thread;

    /** Takes no more records, so that the write can finish. */
    void drain() {}

    /** Ends the write if no thread runs it. The connections are closed by now. */
    void abort() {}
  }

  private final Cluster cluster;
  private final Duration closeTimeout;
  private final Set<Write> writes = new LinkedHashSet<>();

  /** Null while the client is open. */
  private volatile Deadline closeBy;

  PendingWrites(Cluster cluster, Duration closeTimeout) {
    this.cluster = cluster;
    this.closeTimeout = closeTimeout;
  }

  void checkOpen() {
    if (closeBy != null) {
      throw new IllegalStateException("the client is closed");
    }
  }

  synchronized void add(Write write) {
    checkOpen();
    writes.add(write);
  }

  /** Adds a write that finishes the work of a pending one, even if the client is closing. */
  synchronized void addFollowUp(Write write) {
    writes.add(write);
  }

  /** Call this after the write's callbacks, because the JVM may exit as soon as it is closed. */
  synchronized void remove(Write write) {
    if (writes.remove(write) && writes.isEmpty()) {
      notifyAll();
    }
  }

  /** Waits for the writes, then closes the connections, which fails those that are left. */
  void close() {
    stopAccepting().forEach(Write::drain);
    List<Write> left = await(closeBy);
    boolean wasOpen = !cluster.isClosed();
    cluster.close();
    if (!left.isEmpty() && wasOpen) {
      LOG.error(
          "{} writes or writers did not finish within the closeTimeout of {} ms, and fail",
          left.size(),
          closeTimeout.toMillis());
      left.forEach(Write::abort);
      await(Deadlines.after(FAILURE_TIMEOUT));
    }
  }

  private synchronized List<Write> stopAccepting() {
    if (closeBy == null) {
      closeBy = Deadlines.after(closeTimeout);
    }
    List<Write> all = List.copyOf(writes);
    // A callback that closes the client must not wait for its own write.
    all.stream().filter(write -> write.thread == Thread.currentThread()).forEach(this::remove);
    return all;
  }

  /** Returns the writes that are left. Applications often stop by an interrupt, so it waits on. */
  private synchronized List<Write> await(Deadline deadline) {
    boolean interrupted = false;
    while (!writes.isEmpty() && !deadline.isExpired()) {
      try {
        TimeUnit.NANOSECONDS.timedWait(this, Deadlines.nanosLeft(deadline));
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    return List.copyOf(writes);
  }
}
