package muniment.client;

import static java.util.stream.Collectors.toUnmodifiableList;

import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import muniment.v1.Header.ResponseHeader;
import muniment.verifier.TrustFile;

/** The members that the caller named. No other address is ever dialled. Thread-safe. */
final class Cluster {
  private final List<Member> members;
  private final Dialer dialer;
  private final TrustFile trust;
  private final TrustedBureau trusted;
  private final boolean isOutsider;
  private final CountDownLatch closed = new CountDownLatch(1);

  Cluster(List<String> endpoints, Dialer dialer, TrustFile trust, String trustedMember) {
    this.members =
        endpoints.stream()
            .map(address -> new Member(address, dialer))
            .collect(toUnmodifiableList());
    this.dialer = dialer;
    this.trust = trust;
    trusted = new TrustedBureau(members, dialer, trustedMember);
    isOutsider = dialer.isOutsider();
  }

  /** Returns the names and prefixes in a department's certificate, or else none. */
  List<String> scope() {
    return dialer.scope();
  }

  /** A response, and the endpoint that sent it. */
  record Response<T>(String endpoint, T message) {}

  /** Calls members until one responds, then checks the response's header. */
  <Q, T> Response<T> read(
      MethodDescriptor<Q, T> method,
      Q request,
      Function<T, ResponseHeader> header,
      Deadline deadline) {
    Attempts attempts = Attempts.ofRead(this, method, request, deadline);
    Response<T> response = attempts.run(connection -> attempts.send(connection, method, request));
    checkHeader(response.endpoint(), header.apply(response.message()));
    return response;
  }

  void checkHeader(String endpoint, ResponseHeader header) {
    if (!header.getLedgerId().equals(trust.ledgerId())) {
      throw new VerificationException(
          endpoint,
          "it is not from the trust file's ledger " + trust.origin() + ": check the trust file");
    }
  }

  /** Returns the members in the order of their endpoints, and probes those that are avoided. */
  List<Member> members() {
    members.forEach(Member::probeIfDue);
    return new ArrayList<>(members);
  }

  TrustedBureau trusted() {
    return trusted;
  }

  boolean mayHaveOwnMember() {
    return members.stream().anyMatch(member -> member.bureau() != Member.Bureau.OTHER);
  }

  /** Returns whether the client has an outside certificate, so that its bureau has no node. */
  boolean isOutsider() {
    return isOutsider;
  }

  boolean isClosed() {
    return closed.getCount() == 0;
  }

  /** Sleeps, but no longer than the client is open. */
  void pause(long nanos) throws InterruptedException {
    closed.await(nanos, TimeUnit.NANOSECONDS);
  }

  void close() {
    closed.countDown();
    members.forEach(Member::close);
  }
}
