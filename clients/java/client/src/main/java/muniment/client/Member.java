package muniment.client;

import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** One endpoint: its current connection, and what the client has learned about it. Thread-safe. */
final class Member {
  private static final Duration PROBE_INTERVAL = Duration.ofSeconds(1);

  /** Whose node the member is, in the order of preference for writes. */
  enum Bureau {
    OWN,
    UNKNOWN,
    OTHER
  }

  private final String address;
  private final Dialer dialer;

  /** Channels that were replaced, and may still carry calls. */
  private final List<ManagedChannel> draining = new ArrayList<>();

  private Connection current;
  private Deadline nextProbe = Deadlines.after(Duration.ZERO);
  private boolean closed;
  private volatile Bureau bureau = Bureau.UNKNOWN;
  private volatile boolean failing;

  Member(String address, Dialer dialer) {
    this.address = address;
    this.dialer = dialer;
  }

  String address() {
    return address;
  }

  Bureau bureau() {
    return bureau;
  }

  boolean isFailing() {
    return failing;
  }

  /** Returns a connection that the member has accepted. Concurrent callers share one handshake. */
  Connection connect(Deadline limit) throws InterruptedException {
    Connection connection = connection();
    try {
      connection.awaitReady(limit);
    } catch (MunimentException e) {
      markFailing();
      throw e;
    }
    accepted(connection);
    return connection;
  }

  /** Notes that a call got no response. The next call connects again. */
  synchronized void lost(Connection connection) {
    if (connection == current) {
      markFailing();
      retire();
    }
  }

  /** Finds out, without waiting for the network, whether a failing member is back. */
  void probe() {
    if (failing) {
      probeFailing();
    }
  }

  private synchronized void probeFailing() {
    if (current != null && current.isReady()) {
      accepted(current);
    } else if (nextProbe.isExpired() && !closed) {
      nextProbe = Deadlines.after(PROBE_INTERVAL);
      connection();
    }
  }

  synchronized void close() {
    closed = true;
    retire();
    draining.forEach(ManagedChannel::shutdownNow);
  }

  private synchronized Connection connection() {
    if (closed) {
      throw new UnavailableException("the client is closed", null);
    }
    if (current == null || !current.isUsable()) {
      retire();
      current = dialer.dial(this);
    }
    return current;
  }

  private synchronized void markFailing() {
    failing = true;
    nextProbe = Deadlines.after(PROBE_INTERVAL);
  }

  private void accepted(Connection connection) {
    bureau = connection.isOwn() ? Bureau.OWN : Bureau.OTHER;
    failing = false;
  }

  private void retire() {
    draining.removeIf(ManagedChannel::isTerminated);
    if (current != null) {
      draining.add(current.channel().shutdown());
      current = null;
    }
  }
}
