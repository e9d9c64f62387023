package muniment.tests;

import static muniment.tests.Support.access;
import static muniment.tests.Support.accesses;
import static muniment.tests.Support.assertWrittenOnce;
import static muniment.tests.Support.failureOf;
import static muniment.tests.Support.isSignedByClient;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import io.grpc.protobuf.StatusProto;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Predicate;
import muniment.client.ClientBuilder;
import muniment.client.MunimentClient;
import muniment.client.Reason;
import muniment.client.RefusedException;
import muniment.client.Submitted;
import muniment.client.records.AuthorisationRevoked;
import muniment.client.records.LedgerRecord;
import muniment.v1.Submit.SubmitEachRequest;
import muniment.v1.Submit.SubmitEachResponse;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Single writes that share a call. {@link RetryTest} runs them, because it has a bound key. */
abstract class CombinedCalls {
  private static final int CALLERS = 24;
  private static final String MALFORMED = "two\nlines";

  /** Returns another bureau's member, for which the client signs, or else its own. */
  abstract Proxy member(boolean isSigned);

  abstract ClientBuilder builder();

  /** Who shares a call depends on timing, so the crowd repeats until the malformed record did. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void eachCallerGetsItsOwnOutcome(boolean isSigned) throws InterruptedException {
    Proxy member = member(isSigned);
    Queue<SubmitEachRequest> requests = new ConcurrentLinkedQueue<>();
    member.requests.put(
        "SubmitEach",
        Proxy.edit(
            SubmitEachRequest.parser(),
            request -> {
              requests.add(request);
              return request;
            }));
    Predicate<SubmitEachRequest> isSharedWithMalformed =
        request ->
            request.getItemsCount() > 1
                && request.toByteString().toStringUtf8().contains(MALFORMED);

    try (MunimentClient client = builder().endpoints(member.endpoints()).build()) {
      Support.await(
          "a shared call",
          () -> {
            runCrowd(client, isSigned);
            return requests.stream().anyMatch(isSharedWithMalformed);
          });
    }
  }

  private static void runCrowd(MunimentClient client, boolean isSigned) {
    List<LedgerRecord> records = accesses(CALLERS);
    var revocation = LedgerRecord.of(new AuthorisationRevoked(1L << 40, Instant.now(), ""));

    var cancelled = client.submitAsync(access());
    var results = records.stream().map(client::submitAsync).toList();
    var malformed = client.submitAsync(access(MALFORMED).build());
    var refused = client.submitAsync(revocation);
    cancelled.cancel(true);

    assertRefused(Reason.INVALID_RECORD, malformed);
    assertRefused(Reason.DECISION_REFUSED, refused);
    // The client has compared each receipt with its caller's record.
    results.forEach(result -> assertEquals(isSigned, isSignedByClient(result.join())));
  }

  @Test
  void theErrorOfAnItemIsRetriedLikeThatOfACall() {
    Proxy member = member(false);
    var lost = Proxy.refusal(Status.Code.UNAVAILABLE, Reason.OUTCOME_UNKNOWN, Map.of());
    member.responses.put(
        "SubmitEach",
        Proxy.edit(
            SubmitEachResponse.parser(),
            response -> {
              member.responses.clear();
              SubmitEachResponse.Builder changed = response.toBuilder();
              changed.getResultsBuilder(0).setError(StatusProto.fromThrowable(lost));
              return changed.build();
            }));

    try (MunimentClient client = builder().endpoints(member.endpoints()).build()) {
      LedgerRecord record = access();
      Submitted written = client.submit(record);

      assertTrue(written.duplicate());
      assertWrittenOnce(client, record, written.leaf());
    }
  }

  private static void assertRefused(Reason reason, CompletableFuture<Submitted> result) {
    assertEquals(reason, assertInstanceOf(RefusedException.class, failureOf(result)).reason());
  }
}
