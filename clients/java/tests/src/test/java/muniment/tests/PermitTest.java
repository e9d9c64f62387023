package muniment.tests;

import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.assertMentions;
import static muniment.tests.Support.exchangeOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import muniment.client.Confirmation;
import muniment.client.DeniedException;
import muniment.client.Entry;
import muniment.client.MunimentClient;
import muniment.client.OutcomeUnknownException;
import muniment.client.Permit;
import muniment.client.Query;
import muniment.client.Reason;
import muniment.client.RefusedException;
import muniment.client.records.AccessExecuted;
import muniment.client.records.AccessOutcome;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass.Corrected;
import muniment.verifier.Flag;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Permits for accesses. {@link LicenceChecks} has those for licences. */
final class PermitTest extends OneLedger {
  private static final int QUOTA_ROWS = 50;

  private Proxy proxy;
  private MunimentClient client;

  /** Bypasses the proxy. */
  private MunimentClient direct;

  private Grant grant;

  @BeforeEach
  void giveAGrant() throws IOException {
    proxy = new Proxy(ledger);
    client = ledger.client("hefei").endpoints(proxy.endpoints()).closeTimeout(PATIENCE).build();
    direct = ledger.client("hefei").build();
    grant = Grant.give(direct, QUOTA_ROWS);
  }

  @AfterEach
  void close() {
    client.close();
    direct.close();
    proxy.close();
  }

  @Test
  void concurrentCallersServeExactlyTheQuota() {
    List<Future<Integer>> served = new ArrayList<>();
    try (ExecutorService callers = Executors.newCachedThreadPool()) {
      for (int i = 0; i < 16; i++) {
        served.add(callers.submit(this::serveUntilDenied));
      }
    }

    assertEquals(QUOTA_ROWS, served.stream().mapToInt(Future::resultNow).sum());
  }

  private int serveUntilDenied() {
    for (int served = 0; ; served++) {
      try {
        assertTrue(client.permit(grant.access(1)).submitted().verdict().isClean());
      } catch (DeniedException denial) {
        assertEquals(List.of(Flag.A09), denial.verdict().flags());
        return served;
      }
    }
  }

  @Test
  void aRevokedGrantIsDeniedAndTheAttemptRecordedAsRefused() {
    client.permit(grant.access(1));
    grant.revoke(direct);

    AccessExecuted.Builder access = grant.accessBody(3).subjects(3).responseBytes(90);
    var denial = assertThrows(DeniedException.class, () -> client.permit(Grant.plan(access)));
    assertEquals(List.of(Flag.A03), denial.verdict().flags());

    access.authorisation(grant.leaf()).outcome(AccessOutcome.REFUSED);
    access.rows(0).subjects(0).responseBytes(0);
    Entry attempt = direct.get(denial.attempt().orElseThrow());
    assertEquals(access.build(), attempt.record().orElseThrow().body());
  }

  @Test
  void aMissingPurposeIsDenied() {
    LedgerRecord planned = Grant.plan(grant.accessBody(1).purpose(""));

    var denial = assertThrows(DeniedException.class, () -> client.permit(planned));
    assertTrue(denial.isPurposeMissing());
  }

  @Test
  void aRememberedGrantSavesTheSearchUntilItIsStale() throws InterruptedException {
    for (int permits = 0; permits < QUOTA_ROWS; permits++) {
      assertCites(grant, client.permitAsync(grant.access(1)).join());
    }
    assertTrue(proxy.calls("FindAuthorisation") < QUOTA_ROWS);
    assertEquals(0, proxy.calls("CheckAccess"));

    grant.revoke(direct);
    Grant successor = Grant.give(direct, grant.dataSet(), QUOTA_ROWS);
    assertCites(successor, client.permit(grant.access(1)));

    // The successor stays in force, so no refusal reveals the third grant.
    Grant third = Grant.give(direct, grant.dataSet(), QUOTA_ROWS);
    Thread.sleep(1000);
    assertCites(third, client.permit(grant.access(1)));

    LedgerRecord citing = Grant.plan(grant.accessBody(1).authorisation(grant.leaf()));
    assertThrows(DeniedException.class, () -> client.permit(citing), "the citation stays");
  }

  @Test
  void notServedFreesTheRows() {
    Permit permit = client.permit(grant.access(QUOTA_ROWS));
    assertThrows(DeniedException.class, () -> client.permit(grant.access(1)));

    assertTrue(permit.notServed("the database was down").isProven());
    client.permit(grant.access(QUOTA_ROWS));
  }

  @Test
  void aRenewedRequestIdKeepsTheCondition() {
    proxy.refusals.put(
        "SubmitEach", Proxy.refusal(Status.Code.FAILED_PRECONDITION, Reason.EXPIRED, Map.of()));

    assertThrows(DeniedException.class, () -> client.permit(grant.access(QUOTA_ROWS + 1)));
  }

  @Test
  void aRefusalReachesTheCallerAndIsNotResent() {
    var invalid = Proxy.refusal(Status.Code.INVALID_ARGUMENT, Reason.INVALID_REQUEST, Map.of());
    proxy.refusals.put("SubmitEach", invalid);

    var refusal = assertThrows(RefusedException.class, () -> client.permit(grant.access(1)));
    assertEquals(Reason.INVALID_REQUEST, refusal.reason());

    client.close();
    assertEquals(1, proxy.calls("SubmitEach"));
  }

  @Test
  void aLostResponseLeadsToTheCorrection() {
    dropNextResponse();
    proxy.afterDrop = Status.DATA_LOSS;
    LedgerRecord planned = grant.access(QUOTA_ROWS);

    var unknown = assertThrows(OutcomeUnknownException.class, () -> client.permit(planned));
    assertMentions("serve nothing", unknown);
    assertThrows(IllegalArgumentException.class, () -> client.resume(unknown));

    assertCorrectedByClosing(planned);
  }

  @Test
  void aCancellationLeadsToTheCorrection() {
    CompletableFuture<Void> dropped = dropNextResponse();
    LedgerRecord planned = grant.access(QUOTA_ROWS);

    CompletableFuture<Permit> permit = client.permitAsync(planned, Confirmation.COMMIT);
    dropped.join();
    assertTrue(permit.cancel(true));

    assertCorrectedByClosing(planned);
  }

  @Test
  void aPermitThatComesAfterItsCancellationIsCorrected() {
    CompletableFuture<CompletableFuture<Permit>> started = new CompletableFuture<>();
    client.close();
    client =
        ledger
            .client("hefei")
            .closeTimeout(PATIENCE)
            .interceptors(afterEachResponse(() -> started.join().cancel(true)))
            .build();
    LedgerRecord planned = Grant.plan(grant.accessBody(QUOTA_ROWS).authorisation(grant.leaf()));

    started.complete(client.permitAsync(planned, Confirmation.COMMIT));

    assertCorrectedByClosing(planned);
    assertTrue(started.join().isCancelled());
  }

  /** Holds up the thread that sends a call until the response is there, and runs the action. */
  private static ClientInterceptor afterEachResponse(Runnable action) {
    return new ClientInterceptor() {
      @Override
      public <Q, T> ClientCall<Q, T> interceptCall(
          MethodDescriptor<Q, T> method, CallOptions options, Channel next) {
        CompletableFuture<Void> closed = new CompletableFuture<>();

        return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
          @Override
          public void start(Listener<T> listener, Metadata headers) {
            super.start(
                new SimpleForwardingClientCallListener<>(listener) {
                  @Override
                  public void onClose(Status status, Metadata trailers) {
                    super.onClose(status, trailers);
                    closed.complete(null);
                  }
                },
                headers);
          }

          @Override
          public void halfClose() {
            super.halfClose();
            closed.join();
            action.run();
          }
        };
      }
    };
  }

  private CompletableFuture<Void> dropNextResponse() {
    CompletableFuture<Void> dropped = new CompletableFuture<>();
    proxy.responses.put("SubmitEach", response -> dropped.complete(null) ? null : response);
    return dropped;
  }

  /** Expects the access and its correction after the grant, and the whole quota to be free. */
  private void assertCorrectedByClosing(LedgerRecord planned) {
    client.close();

    List<Entry> entries = direct.list(Query.all().fromLeaf(grant.leaf() + 1)).toList();
    assertEquals(2, entries.size());
    assertEquals(exchangeOf(planned), exchangeOf(entries.getFirst().record().orElseThrow()));

    Corrected correction = entries.getLast().record().orElseThrow().toMessage().getCorrected();
    assertEquals(entries.getFirst().leaf().index(), correction.getTarget().getIndex());
    direct.permit(grant.access(QUOTA_ROWS));
  }

  private static void assertCites(Grant expected, Permit permit) {
    AccessExecuted access = (AccessExecuted) permit.record().body();
    assertEquals(OptionalLong.of(expected.leaf()), access.authorisation());
    assertEquals(AccessOutcome.SUCCEEDED, access.outcome());
  }
}
