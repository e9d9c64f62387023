package muniment.tests;

import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.access;
import static muniment.tests.Support.assertMentions;
import static muniment.tests.Support.assertWrittenOnce;
import static muniment.tests.Support.await;
import static muniment.tests.Support.isSignedByClient;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.dataformat.toml.TomlMapper;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPairGenerator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import muniment.client.ClientBuilder;
import muniment.client.Confirmation;
import muniment.client.MunimentClient;
import muniment.client.Query;
import muniment.client.Reason;
import muniment.client.RecordWriter;
import muniment.client.RefusedException;
import muniment.client.Submitted;
import muniment.client.UnavailableException;
import muniment.client.Watch;
import muniment.client.records.LedgerRecord;
import org.bouncycastle.openssl.jcajce.JcaPKCS8Generator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which member gets a call. Two proxies of one member pose as the own and another bureau's. */
final class RetryTest {
  private static Ledger ledger;
  private static Ledger foreign;
  private Proxy own;
  private Proxy other;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    ledger = Ledger.ofOne(directory.resolve("ledger"));
    ledger.bindKey();
    foreign = new Ledger(directory.resolve("foreign"), 3);
  }

  @AfterAll
  static void stop() {
    ledger.close();
  }

  @BeforeEach
  void listen() throws Exception {
    own = new Proxy(ledger);
    other = new Proxy(ledger, foreign.file("bozhou/node.pem"), foreign.file("bozhou/node.key"));
  }

  @AfterEach
  void close() {
    own.close();
    other.close();
  }

  @Nested
  @Execution(ExecutionMode.SAME_THREAD)
  final class Combined extends CombinedCalls {
    @Override
    Proxy member(boolean isSigned) {
      return isSigned ? other : own;
    }

    @Override
    ClientBuilder builder() {
      return client();
    }
  }

  @Test
  void aPermitFromAnotherBureausMemberNeedsAReceipt() {
    try (MunimentClient client = client().build()) {
      Grant grant = Grant.give(client, 0);
      assertFalse(client.permit(grant.access(1), Confirmation.COMMIT).submitted().isProven());

      own.refusesAll = refusal(Reason.NO_QUORUM);
      assertTrue(isSignedByClient(client.permit(grant.access(1), Confirmation.COMMIT).submitted()));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "SubmitEach, OUTCOME_UNKNOWN",
    "SubmitEach, NOT_LEADER",
    "SubmitEach, NO_QUORUM",
    "SubmitBatch, OUTCOME_UNKNOWN",
    "SubmitStream, OUTCOME_UNKNOWN",
    "SubmitStream, NO_QUORUM"
  })
  void writesLeaveAMemberWithoutAQuorum(String method, Reason reason) {
    own.refusesAll = refusal(reason);
    try (MunimentClient client = client().build()) {
      for (int i = 0; i < 2; i++) {
        LedgerRecord record = access();
        Submitted written = write(client, method, record);
        assertTrue(isSignedByClient(written));
        assertWrittenOnce(client, record, written.leaf());
      }
      assertEquals(1, own.calls(method));
      assertEquals(0, own.calls("GetReceipt") + own.calls("ListRecords"));
    }
  }

  @Test
  void onlyALinearizableReadEndsTheAvoidance() throws Exception {
    try (MunimentClient client = client().build();
        RecordWriter writer = client.writer()) {
      assertFalse(isSignedByClient(writer.submit(access()).join()));
      own.refusesAll = refusal(Reason.NO_QUORUM);
      await("a probe", () -> client.get(0).isProven() && own.calls("GetStatistics") > 0);
      assertTrue(isSignedByClient(client.submit(access())));
      assertTrue(isSignedByClient(writer.submit(access()).join()), "an open stream moves too");
      assertEquals(List.of(1L, 0L), List.of(own.calls("GetRecord"), own.calls("SubmitEach")));

      own.refusesAll = null;
      await("the stream's return", () -> !isSignedByClient(writer.submit(access()).join()));
      assertFalse(isSignedByClient(client.submit(access())));
    }
  }

  @Test
  void aWatchLeavesAMemberWithoutAQuorum() {
    own.refusesAll = refusal(Reason.MEMBER_NOT_CAUGHT_UP);
    try (MunimentClient client = client().build();
        Watch watch = client.watch(Query.all())) {
      assertEquals(0, watch.poll(PATIENCE).orElseThrow().leaf().index());
      client.get(0);
      assertEquals(List.of(1L, 0L), List.of(own.calls("WatchRecords"), own.calls("GetRecord")));
    }
  }

  /** Another bureau's member may have been removed, and then waits for a leaf that never comes. */
  @Test
  void readsAndRateLimitedWritesStayWithTheOwnMember() {
    own.editOfferedProofs(proofs -> List.of());
    try (MunimentClient client = client().build()) {
      own.refusals.put("SubmitEach", refusal(Reason.RATE_LIMITED));
      long leaf = client.submit(access()).leaf();
      for (int i = 0; i < 3; i++) {
        client.receipt(leaf);
      }
      assertEquals(List.of(2L, 3L), List.of(own.calls("SubmitEach"), own.calls("GetReceipt")));
      assertNotEquals(0, own.calls("GetConsistencyProof"));
      assertEquals(0, other.calls("GetConsistencyProof"));
    }
  }

  @Test
  void aCancelledContextEndsTheCallAndAvoidsNoMember() {
    try (MunimentClient client = client().build();
        Context.CancellableContext context = Context.current().withCancellation()) {
      own.requests.put(
          "GetRecord",
          request -> {
            context.cancel(null);
            return null;
          });
      assertMentions(
          "cancelled",
          assertThrows(UnavailableException.class, () -> context.run(() -> client.get(0))));
      assertFalse(isSignedByClient(client.submit(access())));
    }
  }

  @Test
  void anInterceptorSeesEachTryAndTheFirstIsShort() {
    Queue<Long> millis = new ConcurrentLinkedQueue<>();
    ClientInterceptor observer =
        new ClientInterceptor() {
          @Override
          public <Q, T> ClientCall<Q, T> interceptCall(
              MethodDescriptor<Q, T> method, CallOptions options, Channel next) {
            if ("SubmitEach".equals(method.getBareMethodName())) {
              millis.add(options.getDeadline().timeRemaining(TimeUnit.MILLISECONDS));
            }
            return next.newCall(method, options);
          }
        };
    own.refusesAll = refusal(Reason.OUTCOME_UNKNOWN);
    try (MunimentClient client = client().interceptors(observer).build()) {
      client.submit(access());
    }
    assertEquals(2, millis.size());
    assertTrue(millis.remove() <= PATIENCE.dividedBy(6).toMillis());
    assertTrue(millis.remove() <= PATIENCE.dividedBy(2).toMillis());
  }

  @Test
  void anAdmissionKeyFromMemoryIsRenewed() throws Exception {
    var unbound = KeyPairGenerator.getInstance("Ed25519").generateKeyPair().getPrivate();
    Path file = Mint.write(ledger.file("unbound.key"), new JcaPKCS8Generator(unbound, null));
    AtomicReference<String> key = new AtomicReference<>(Files.readString(file));
    try (MunimentClient client =
        client().endpoints(other.endpoints()).admissionKeyPem(key::get).build()) {
      assertEquals(
          Reason.BAD_SIGNATURE,
          assertThrows(RefusedException.class, () -> client.submit(access())).reason());
      var contexts = new TomlMapper().readTree(ledger.file("contexts.toml").toFile());
      key.set(Files.readString(ledger.file(contexts.at("/contexts/hefei/admission_key").asText())));
      assertTrue(isSignedByClient(client.submit(access())));
    }
  }

  private ClientBuilder client() {
    return ledger
        .client("hefei")
        .authority("bozhou.dev.anhui.example", foreign.file("bozhou/ca.pem"))
        .endpoints(List.of(other.endpoints().get(0), own.endpoints().get(0)));
  }

  private static Submitted write(MunimentClient client, String method, LedgerRecord record) {
    if (method.equals("SubmitEach")) {
      return client.submit(record);
    } else if (method.equals("SubmitBatch")) {
      return client.submitBatch(List.of(record, access())).get(0);
    }
    try (RecordWriter writer = client.writer()) {
      return writer.submit(record).join();
    }
  }

  private static StatusRuntimeException refusal(Reason reason) {
    return Proxy.refusal(Status.Code.UNAVAILABLE, reason, Map.of());
  }
}
