package muniment.client;

import io.grpc.Channel;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.ConnectivityState;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Proof.GetCheckpointRequest;

/**
 * One connection to one address of a member. Calls are sent only after the member has accepted it,
 * so a failure to connect is known to have written nothing.
 */
final class Connection {
  private static final Pattern CERTIFICATE_ALERT =
      Pattern.compile(
          "Received fatal alert: (\\w*certificate\\w*|unknown_ca|access_denied|decrypt_error)");

  private final Member member;
  private final ManagedChannel channel;
  private final Channel calls;
  private final String ownDomain;
  private final Supplier<String> peerDomain;
  private final Map<Combiner.Kind, Combiner> combiners = new ConcurrentHashMap<>();

  Connection(
      Member member,
      ManagedChannel channel,
      List<ClientInterceptor> interceptors,
      String ownDomain,
      Supplier<String> peerDomain) {
    this.member = member;
    this.channel = channel;
    this.calls = ClientInterceptors.intercept(channel, interceptors);
    this.ownDomain = ownDomain;
    this.peerDomain = peerDomain;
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

  /** Returns the channel behind the application's interceptors. */
  Channel calls() {
    return calls;
  }

  /** Returns the combiner of single writes of this kind, which the first of them creates. */
  Combiner combiner(Combiner.Kind kind, Supplier<Combiner> create) {
    return combiners.computeIfAbsent(kind, _ -> create.get());
  }

  /** Returns whether the server is a node of the client's own bureau. */
  boolean isOwn() {
    return ownDomain.equals(trustDomain());
  }

  /** Returns the trust domain of the member's certificate. */
  String trustDomain() {
    return peerDomain.get();
  }

  boolean isReady() {
    return channel.getState(false) == ConnectivityState.READY;
  }

  /**
   * Starts to connect, and runs the action when that has failed or the member's first HTTP/2 frame
   * is here. In TLS 1.3, a refusal of the certificate arrives instead of that frame.
   */
  void open(Runnable action) {
    channel.notifyWhenStateChanged(
        ConnectivityState.IDLE,
        () -> channel.notifyWhenStateChanged(ConnectivityState.CONNECTING, action));
    channel.getState(true);
  }

  /** Returns why connecting failed. gRPC reveals that only as the status of a call. */
  MunimentException failure(Deadline deadline) {
    try {
      if (channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
        LedgerServiceGrpc.newBlockingStub(channel)
            .withDeadline(deadline)
            .getCheckpoint(GetCheckpointRequest.getDefaultInstance());
      }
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
