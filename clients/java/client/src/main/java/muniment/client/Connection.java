package muniment.client;

import io.grpc.ConnectivityState;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Proof.GetCheckpointRequest;

/**
 * One connection to a member. Calls are sent only after the member has accepted it, so a failure to
 * connect is known to have written nothing.
 */
final class Connection {
  private static final Duration DIAL_MAX = Duration.ofSeconds(5);
  private static final Pattern CERTIFICATE_ALERT =
      Pattern.compile(
          "Received fatal alert: (\\w*certificate\\w*|unknown_ca|access_denied|decrypt_error)");

  private final Member member;
  private final ManagedChannel channel;
  private final BooleanSupplier ownBureau;
  private final Deadline dialDeadline = Deadlines.after(DIAL_MAX);
  private volatile boolean wasReady;

  Connection(Member member, ManagedChannel channel, BooleanSupplier ownBureau) {
    this.member = member;
    this.channel = channel;
    this.ownBureau = ownBureau;
  }

  Member member() {
    return member;
  }

  String endpoint() {
    return member.address();
  }

  ManagedChannel channel() {
    return channel;
  }

  /** Returns whether the server is a node of the client's own bureau. */
  boolean isOwn() {
    return ownBureau.getAsBoolean();
  }

  boolean isReady() {
    return state() == ConnectivityState.READY;
  }

  /** Returns whether the connection is ready, or its first handshake still has time. */
  boolean isUsable() {
    return switch (state()) {
      case READY -> true;
      case IDLE, CONNECTING -> !wasReady && !dialDeadline.isExpired();
      default -> false;
    };
  }

  /**
   * Waits for the member's first HTTP/2 frame. In TLS 1.3, a refusal of the certificate arrives
   * instead.
   */
  void awaitReady(Deadline limit) throws InterruptedException {
    Deadline deadline = limit.minimum(dialDeadline);
    for (ConnectivityState state = state(); state != ConnectivityState.READY; state = state()) {
      if (state == ConnectivityState.TRANSIENT_FAILURE) {
        throw failure(deadline);
      }
      if (state == ConnectivityState.SHUTDOWN || (wasReady && !isReady())) {
        throw new UnavailableException(endpoint() + " closed the connection", null);
      }
      CountDownLatch changed = new CountDownLatch(1);
      channel.notifyWhenStateChanged(state, changed::countDown);
      if (!changed.await(Deadlines.nanosLeft(deadline), TimeUnit.NANOSECONDS)) {
        throw new UnavailableException(endpoint() + " did not accept a connection in time", null);
      }
    }
  }

  private ConnectivityState state() {
    ConnectivityState state = channel.getState(false);
    if (state == ConnectivityState.READY) {
      wasReady = true;
    }
    return state;
  }

  /** Returns why connecting failed. gRPC reveals that only as the status of a call. */
  private MunimentException failure(Deadline deadline) {
    try {
      LedgerServiceGrpc.newBlockingStub(channel)
          .withDeadline(deadline)
          .getCheckpoint(GetCheckpointRequest.getDefaultInstance());
      return new UnavailableException(endpoint() + " closed the connection", null);
    } catch (StatusRuntimeException e) {
      for (Throwable cause = e; cause != null; cause = cause.getCause()) {
        Matcher alert = CERTIFICATE_ALERT.matcher(String.valueOf(cause.getMessage()));
        if (cause instanceof SSLException && alert.find()) {
          return new CertificateRefusedException(endpoint(), alert.group(1), e);
        }
      }
      return unavailable(e);
    }
  }

  UnavailableException unavailable(StatusRuntimeException e) {
    String detail = e.getCause() == null ? "" : " (" + e.getCause().getMessage() + ")";
    return new UnavailableException(endpoint() + ": " + e.getMessage() + detail, e);
  }
}
