package muniment.client;

import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The retry policy of one call: which member is next, how long to pause, and when to give up. A
 * round tries each eligible member once: the own bureau's nodes, then unknown endpoints, then other
 * bureaus' nodes, and avoided ones last. Used by one thread.
 */
final class Attempts {
  private static final Logger LOG = LoggerFactory.getLogger(Attempts.class);
  private static final long PAUSE_MIN_MS = 50;
  private static final long PAUSE_MAX_MS = 1000;
  private static final long TRY_MIN_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long FIRST_TRY_MIN_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** The codes that a lost response has. */
  private static final Set<Status.Code> LOST =
      EnumSet.of(
          Status.Code.UNAVAILABLE,
          Status.Code.DEADLINE_EXCEEDED,
          Status.Code.CANCELLED,
          Status.Code.UNKNOWN,
          Status.Code.INTERNAL);

  private final Cluster cluster;
  private final String call;
  private final boolean isWrite;
  private final Deadline deadline;
  private boolean canSign;
  private boolean isTrustedOnly;

  private List<Member> untried;
  private long pauseMs = PAUSE_MIN_MS;
  private long askedPauseMs;
  private boolean isFirstTry = true;

  /** Whether every endpoint of this round has refused the certificate. */
  private boolean isShutOut = true;

  /** Null once a connection was accepted. */
  private CertificateRefusedException certificateRefused;

  private RefusedException signatureRefused;
  private MunimentException last;
  private boolean mayHaveWritten;

  /** A member's invalid proof. The round then asks all other members, and is the last one. */
  private VerificationException refuted;

  private Attempts(
      Cluster cluster, MethodDescriptor<?, ?> method, Deadline deadline, boolean isWrite) {
    this.cluster = cluster;
    this.call = method.getBareMethodName();
    this.deadline = deadline;
    this.isWrite = isWrite;
    untried = cluster.members();
  }

  static Attempts ofRead(
      Cluster cluster, MethodDescriptor<?, ?> method, Object request, Deadline deadline) {
    Attempts attempts = new Attempts(cluster, method, deadline, false);
    attempts.isTrustedOnly = !TrustedBureau.hasProof(request);
    return attempts;
  }

  static Attempts ofWrite(
      Cluster cluster, MethodDescriptor<?, ?> method, Deadline deadline, boolean canSign) {
    Attempts attempts = new Attempts(cluster, method, deadline, true);
    attempts.canSign = canSign;
    return attempts;
  }

  /** Keeps a write from other bureaus' members, for a caller that acts without a receipt. */
  void keepToTrustedBureau() {
    isTrustedOnly = true;
  }

  /** Returns whether any try so far may have written. */
  boolean mayHaveWritten() {
    return mayHaveWritten;
  }

  /** Returns whether the last try failed only because the admission key was refused. */
  boolean wasSignatureRefused() {
    return last != null && last == signatureRefused;
  }

  /** Returns whether a write over this connection must carry the client's own signature. */
  boolean signsFor(Connection connection) {
    return canSign && !connection.isOwn();
  }

  /** Repeats a unary call until it succeeds or fails for good. */
  <T> Cluster.Response<T> run(Function<Connection, T> attempt) {
    while (true) {
      Connection connection = next();
      try {
        return new Cluster.Response<>(connection.endpoint(), attempt.apply(connection));
      } catch (StatusRuntimeException e) {
        failed(connection, e);
      }
    }
  }

  /** As {@link #run}, but asks the other members before it reports an invalid response. */
  <T> Cluster.Response<T> runUntilVerified(Function<Connection, T> attempt) {
    while (true) {
      try {
        return run(attempt);
      } catch (MunimentException e) {
        if (e == refuted || !(e instanceof VerificationException invalid)) {
          throw refuted == null ? e : refuted;
        }
        refuted = invalid;
      }
    }
  }

  <Q, T> T send(Connection connection, MethodDescriptor<Q, T> method, Q request) {
    return ClientCalls.blockingUnaryCall(connection.calls(), method, options(connection), request);
  }

  <Q, T> ClientCall<Q, T> newCall(Connection connection, MethodDescriptor<Q, T> method) {
    return connection.calls().newCall(method, options(connection));
  }

  private CallOptions options(Connection connection) {
    return CallOptions.DEFAULT.withDeadline(tryDeadline(connection.member()));
  }

  /**
   * Gives a try half of the remaining time, so that one hanging member cannot use all of it. The
   * first try gets less if another member can take over, because a member that is cut off waits for
   * a quorum as long as it may.
   */
  private long tryNanos(Member member) {
    long left = Deadlines.nanosLeft(deadline);
    long nanos = left / 2;
    if (untried.stream()
        .noneMatch(each -> each != member && isEligible(each) && !each.isAvoided())) {
      nanos = Math.max(nanos, TRY_MIN_NANOS);
    } else if (isFirstTry) {
      nanos = Math.min(nanos, Math.max(left / 6, FIRST_TRY_MIN_NANOS));
    }
    return nanos;
  }

  Deadline tryDeadline(Member member) {
    return deadline.minimum(Deadline.after(tryNanos(member), TimeUnit.NANOSECONDS));
  }

  /** Returns the time of a try that runs outside the caller's gRPC context, but ends with it. */
  Duration tryTimeout(Member member) {
    Deadline ofContext = Context.current().getDeadline();
    Deadline limit = ofContext == null ? deadline : deadline.minimum(ofContext);
    return Duration.ofNanos(Math.min(tryNanos(member), Deadlines.nanosLeft(limit)));
  }

  /** Returns whether a stream that is open at this member should move to another one. */
  boolean prefersAnother(Member member) {
    return untried.stream().anyMatch(each -> isEligible(each) && rank(each) < rank(member));
  }

  /** Returns the connection for the next try, or throws the call's error. */
  Connection next() {
    try {
      while (!deadline.isExpired() && abandonment().isEmpty()) {
        Optional<Member> member =
            untried.stream().filter(this::isEligible).min(Comparator.comparing(this::rank));
        if (member.isEmpty()) {
          startRound();
          continue;
        }
        Optional<Connection> connection = connect(member.get());
        if (connection.isPresent()) {
          return connection.get();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (signatureRefused != null) {
      throw signatureRefused;
    }
    if (certificateRefused != null && abandonment().isEmpty()) {
      throw certificateRefused;
    }
    String end = abandonment().orElse("the deadline passed");
    String cause = last == null ? "" : "; last error: " + last.getMessage();
    boolean waitedForTrusted = isTrustedOnly && abandonment().isEmpty();
    String why = waitedForTrusted ? "; " + cluster.trusted().explanation() : "";
    throw new UnavailableException(call + ": " + end + cause + why, last);
  }

  /** Returns why the caller no longer waits. A try that fails then says nothing of the member. */
  private Optional<String> abandonment() {
    if (Thread.currentThread().isInterrupted()) {
      return Optional.of("the thread was interrupted");
    } else if (Context.current().isCancelled()) {
      return Optional.of("the caller's gRPC context was cancelled");
    }
    return cluster.isClosed() ? Optional.of("the client was closed") : Optional.empty();
  }

  /** Notes a failed try. Throws the call's error if another try cannot help. */
  void failed(Connection connection, StatusRuntimeException e) {
    LOG.debug("{} failed at {}: {}", call, connection.endpoint(), e.getMessage());
    // A stream may have been opened before this round began.
    untried.remove(connection.member());
    isFirstTry = false;
    isShutOut = false;
    for (Throwable cause = e; cause != null; cause = cause.getCause()) {
      if (cause instanceof InvalidProtocolBufferException broken) {
        throw new VerificationException(connection.endpoint(), broken);
      }
    }
    Optional<RefusedException> refusal = refusalOf(connection, e);
    if (refusal.isPresent()) {
      refused(connection, refusal.get());
      return;
    }

    if (e.getStatus().getCode() == Status.Code.UNIMPLEMENTED) {
      String lack = "the member lacks this call (" + e.getMessage() + ")";
      throw ConfigurationException.memberTooOld(call, connection.endpoint(), lack);
    }

    mayHaveWritten = true;
    last = connection.unavailable(e);
    if (!LOST.contains(e.getStatus().getCode())) {
      throw last;
    }
    if (abandonment().isEmpty()) {
      connection.member().lost(connection, last);
    }
  }

  static Optional<RefusedException> refusalOf(Connection connection, StatusRuntimeException e) {
    try {
      return RefusedException.from(connection.endpoint(), StatusProto.fromThrowable(e));
    } catch (IllegalArgumentException broken) {
      throw new VerificationException(connection.endpoint(), broken);
    }
  }

  private void refused(Connection connection, RefusedException refusal) {
    Reason reason = refusal.reason();
    mayHaveWritten |= reason.mayHaveWritten;
    last = refusal;
    boolean isAbsent = (reason == Reason.NOT_FOUND || reason == Reason.PRUNED) && !isWrite;
    if (isAbsent && cluster.trusted().excludes(connection.member())) {
      // Nothing proves that something is absent or deleted.
      isTrustedOnly = true;
    } else if (reason == Reason.BAD_SIGNATURE
        && signsFor(connection)
        && cluster.mayHaveOwnMember()) {
      LOG.warn(
          "Waiting for the own member, because the admission key was refused: {}",
          refusal.getMessage());
      signatureRefused = refusal;
      canSign = false;
    } else if (reason.retry == Reason.Retry.NO) {
      throw refusal;
    } else if (reason.isAboutQuorum()) {
      askedPauseMs = refusal.retryDelay().toMillis();
      connection.member().avoid(refusal);
    } else if (reason.retry == Reason.Retry.LATER) {
      askedPauseMs = refusal.retryDelay().toMillis();
      if (refuted == null) {
        untried.clear();
      }
    }
  }

  private Optional<Connection> connect(Member member) throws InterruptedException {
    int expected = rank(member);
    try {
      Connection connection = member.connect(tryDeadline(member));
      if (rank(member) > expected || !isEligible(member)) {
        // It turned out to be another bureau's member. The own one comes first.
        return Optional.empty();
      }
      isShutOut = false;
      certificateRefused = null;
      untried.remove(member);
      return Optional.of(connection);
    } catch (CertificateRefusedException e) {
      certificateRefused = e;
      last = e;
    } catch (UnavailableException e) {
      LOG.debug("{} cannot connect: {}", call, e.getMessage());
      isShutOut = false;
      // The deadline cuts the last try short, and that says less than the error before it.
      last = last != null && deadline.isExpired() ? last : e;
    }
    untried.remove(member);
    return Optional.empty();
  }

  /**
   * If no endpoint is the client's own, an unsigned write is sent anyway, and the refusal explains
   * why.
   */
  private boolean isEligible(Member member) {
    if (isTrustedOnly) {
      return !cluster.trusted().excludes(member);
    }
    return !isWrite
        || canSign
        || member.bureau() != Member.Bureau.OTHER
        || !cluster.mayHaveOwnMember();
  }

  private int rank(Member member) {
    return (member.isAvoided() ? Member.Bureau.values().length : 0) + member.bureau().ordinal();
  }

  private void startRound() throws InterruptedException {
    if (refuted != null) {
      throw refuted;
    }
    if (isTrustedOnly) {
      cluster.trusted().requireEndpoint();
    }
    if (certificateRefused != null && isShutOut) {
      throw certificateRefused;
    }
    long jittered = ThreadLocalRandom.current().nextLong(pauseMs / 2, pauseMs + 1);
    long nanos = TimeUnit.MILLISECONDS.toNanos(Math.max(jittered, askedPauseMs));
    cluster.pause(Math.min(nanos, Deadlines.nanosLeft(deadline)));
    pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS);
    askedPauseMs = 0;
    isShutOut = true;
    untried = cluster.members();
  }
}
