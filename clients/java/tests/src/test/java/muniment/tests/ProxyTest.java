package muniment.tests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static muniment.tests.Proxy.edit;
import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.access;
import static muniment.tests.Support.accesses;
import static muniment.tests.Support.assertMentions;
import static muniment.tests.Support.assertWrittenOnce;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.File;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import muniment.client.ConfigurationException;
import muniment.client.MunimentClient;
import muniment.client.OutcomeUnknownException;
import muniment.client.Query;
import muniment.client.Reason;
import muniment.client.ReceiptUnavailableException;
import muniment.client.RecordWriter;
import muniment.client.RefusedException;
import muniment.client.Submitted;
import muniment.client.VerificationException;
import muniment.client.records.LedgerRecord;
import muniment.v1.Check.CheckAccessResponse;
import muniment.v1.Check.EncodeRecordRequest;
import muniment.v1.Check.EncodeRecordResponse;
import muniment.v1.LedgerServiceGrpc;
import muniment.v1.Proof.GetInclusionProofResponse;
import muniment.v1.Proof.InclusionProof;
import muniment.v1.Read.GetRecordResponse;
import muniment.v1.Read.ListRecordsResponse;
import muniment.v1.RecordOuterClass.Record;
import muniment.v1.Sharing.FindAuthorisationResponse;
import muniment.v1.Submit.Level;
import muniment.v1.Submit.SubmitBatchResponse;
import muniment.v1.Submit.SubmitEachResponse;
import muniment.verifier.Suite;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Responses that a proxy changes or loses. */
final class ProxyTest extends OneLedger {
  private static final Duration SHORT = Duration.ofSeconds(3);

  private Proxy proxy;
  private MunimentClient client;

  @BeforeEach
  void connect() throws Exception {
    proxy = new Proxy(ledger);
    client = ledger.client("hefei").endpoints(proxy.endpoints()).build();
  }

  @AfterEach
  void disconnect() {
    client.close();
    proxy.close();
  }

  @Nested
  @Execution(ExecutionMode.SAME_THREAD)
  final class Licences extends LicenceChecks {
    @Override
    MunimentClient client() {
      return client;
    }

    @Override
    Proxy proxy() {
      return proxy;
    }
  }

  @Test
  void oneChangedByteIsAVerificationErrorAndIsNotRetried() {
    long leaf = client.submit(access("needle").build()).leaf();
    Query query = Query.all().fromLeaf(leaf);
    Map<String, Executable> reads =
        Map.of(
            "GetRecord", () -> client.get(leaf),
            "ListRecords", () -> client.list(query).toList(),
            "WatchRecords", () -> client.watch(query).poll(PATIENCE));
    Map<String, Executable> receipts =
        Map.of(
            "SubmitEach", () -> client.submit(access()),
            "GetReceipt", () -> client.receipt(leaf));
    ByteString ledgerId = client.trustFile().ledgerId();
    for (var calls : List.of(reads, receipts)) {
      calls.forEach((method, call) -> assertDetected(method, flip(ledgerId, 0), call));
      calls.forEach((method, call) -> assertDetected(method, ProxyTest::breakFirstTag, call));
    }
    reads.forEach((method, call) -> assertDetected(method, flip(text("needle"), 0), call));
    receipts.forEach((method, call) -> assertDetected(method, flip(text("\nextra "), 60), call));
    UnaryOperator<byte[]> signature = flip(text("/hefei "), 40);
    receipts.forEach((method, call) -> assertDetected(method, signature, call));
    assertDetected("ListRecords", signature, reads.get("ListRecords"));
    assertDetected("WatchRecords", signature, reads.get("WatchRecords"));
    assertDetected(
        "GetReceipt",
        signature,
        () -> {
          try (RecordWriter writer = client.writer()) {
            writer.submit(access());
          }
        });
  }

  @Test
  void aMissingCallAsksForAnUpgrade() {
    Map<String, Executable> calls =
        Map.of(
            "FindAuthorisation", () -> client.findAuthorisation(access()),
            "CheckAccess", () -> client.checkAccess(access()));

    calls.forEach(
        (method, call) -> {
          proxy.refusals.put(method, Status.UNIMPLEMENTED.asRuntimeException(new Metadata()));
          assertAsksForUpgrade(proxy, method + " at ", call);
        });

    proxy.refusals.put("SubmitEach", Status.UNIMPLEMENTED.asRuntimeException(new Metadata()));
    assertAsksForUpgrade(proxy, "Submit at ", () -> client.submit(access()));
  }

  @Test
  void anUnsettledCheckAsksForAnUpgrade() {
    proxy.responses.put(
        "CheckAccess",
        edit(
            CheckAccessResponse.parser(),
            check -> {
              CheckAccessResponse.Builder allowed = check.toBuilder().clearSettled();
              allowed.getVerdictBuilder().clear();
              return allowed.build();
            }));
    LedgerRecord planned = LedgerRecord.builder(access().body()).actor(Support.GATEWAY).build();

    assertAsksForUpgrade(proxy, "did not settle", () -> client.checkAndDate(planned));
    assertTrue(client.checkAccess(planned).verdict().isClean(), "a plain check dates nothing");
  }

  /** Expects the error for a member that is too old, with what the member lacks. */
  static void assertAsksForUpgrade(Proxy member, String lack, Executable call) {
    var error = assertThrows(ConfigurationException.class, call);
    assertMentions(member.endpoints().get(0), error);
    assertMentions(lack, error);
    assertMentions("upgrade the members to 0.6.0 or later", error);
  }

  @Test
  void aFoundGrantNeedsAVerdict() {
    proxy.responses.put(
        "FindAuthorisation",
        edit(
            FindAuthorisationResponse.parser(), found -> found.toBuilder().clearVerdict().build()));

    assertThrows(VerificationException.class, () -> client.findAuthorisation(access()));
  }

  @Test
  void aValidReceiptOfSomethingElseIsRejected() {
    Submitted other = client.submit(access());
    assertDetected(
        "SubmitEach",
        edit(
            SubmitEachResponse.parser(),
            response -> {
              SubmitEachResponse.Builder changed = response.toBuilder();
              changed
                  .getResultsBuilder(0)
                  .getSubmittedBuilder()
                  .setLeafIndex(other.leaf())
                  .setAcceptedAtMs(other.acceptedAt().toEpochMilli())
                  .setReceipt(ByteString.copyFrom(other.receipt().orElseThrow().toByteArray()));
              return changed.build();
            }),
        () -> client.submit(access()));
    assertDetected(
        "SubmitBatch",
        edit(
            SubmitBatchResponse.parser(),
            response -> {
              SubmitBatchResponse.Builder changed = response.toBuilder();
              changed.getResultsBuilder(1).getSubmittedBuilder().getVerdictBuilder().setBits(0);
              return changed.build();
            }),
        () -> client.submitBatch(accesses(2)));
  }

  @Test
  void anIncompleteListOrAWrongPathIsRejected() {
    long leaf = client.submitBatch(accesses(3)).get(0).leaf();
    assertDetected(
        "ListRecords",
        edit(
            ListRecordsResponse.parser(),
            page -> page.toBuilder().clearRecords().clearProof().build()),
        () -> client.list(Query.all()).toList());
    UnaryOperator<InclusionProof> wrong =
        proof -> proof.toBuilder().setPath(0, proof.getLeafHash()).build();
    proxy.responses.put(
        "GetInclusionProof",
        edit(
            GetInclusionProofResponse.parser(),
            each -> each.toBuilder().setProof(wrong.apply(each.getProof())).build()));
    assertDetected(
        "GetRecord",
        edit(
            GetRecordResponse.parser(),
            each -> each.toBuilder().setProof(wrong.apply(each.getProof())).build()),
        () -> client.get(leaf));
  }

  @Test
  void aLostResponseIsAnUnknownOutcomeThatCanBeResumed() {
    client.submit(access());
    Set<ByteString> sent = ConcurrentHashMap.newKeySet();
    proxy.requests.put(
        "SubmitEach",
        request -> {
          sent.add(ByteString.copyFrom(request));
          return request;
        });
    proxy.responses.put("SubmitEach", response -> null);
    LedgerRecord record = access();
    var unknown =
        assertThrows(
            OutcomeUnknownException.class, () -> client.withDeadline(SHORT).submit(record));
    proxy.responses.clear();
    Submitted written = client.resume(unknown).get(0);
    assertTrue(written.isProven());
    assertEquals(1, sent.size(), "every try sends the same bytes");
    assertEquals(written.leaf(), client.resumeAsync(unknown).join().get(0).leaf());
    assertWrittenOnce(client, record, written.leaf());
  }

  @Test
  void aWriterWithoutResponsesCanBeResumed() {
    client.submit(access());
    proxy.responses.put("SubmitStream", response -> null);
    List<LedgerRecord> records = accesses(3);
    RecordWriter writer = client.withDeadline(SHORT).writer();
    records.forEach(writer::submit);
    List<Submitted> written =
        client.resume(assertThrows(OutcomeUnknownException.class, writer::close));
    for (int i = 0; i < records.size(); i++) {
      assertWrittenOnce(client, records.get(i), written.get(i).leaf());
    }
  }

  @Test
  void anExpiredRetryIsLookedUp() {
    List<LedgerRecord> records = accesses(2);
    proxy.responses.put("SubmitBatch", response -> null);
    proxy.afterDrop = Status.DATA_LOSS;
    var unknown = assertThrows(OutcomeUnknownException.class, () -> client.submitBatch(records));
    proxy.responses.clear();
    proxy.refusals.put("SubmitBatch", refusal(Reason.EXPIRED, System.currentTimeMillis()));
    Submitted written = client.resume(unknown).get(1);
    assertTrue(written.duplicate() && written.isProven());
    assertWrittenOnce(client, records.get(1), written.leaf());
  }

  @Test
  void aWrongClockIsCorrectedFromTheLedgersTime() {
    for (int kind = 0; kind < 3; kind++) {
      for (long error : new long[] {-3_600_000, 3_600_000}) {
        // A false ledger time sets the client's clock wrong. The real member then refuses its
        // request ids.
        long falseTime = System.currentTimeMillis() + error;
        proxy.refusals.put("SubmitEach", refusal(Reason.CLIENT_CLOCK, falseTime));
        assertThrows(RefusedException.class, () -> client.submit(access()));
        LedgerRecord record = access();
        Submitted written =
            switch (kind) {
              case 0 -> client.submit(record);
              case 1 -> client.submitBatch(List.of(record, access())).get(0);
              default -> {
                try (RecordWriter writer = client.writer()) {
                  yield writer.submit(record).join();
                }
              }
            };
        assertWrittenOnce(client, record, written.leaf());
      }
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"LEVEL_COMMITTED", "LEVEL_COSIGNED"})
  void aWrittenRecordWithoutAReceiptReportsItsLeaf(Level level) {
    proxy.responses.put(
        "SubmitEach",
        edit(
            SubmitEachResponse.parser(),
            response -> {
              SubmitEachResponse.Builder changed = response.toBuilder();
              changed.getResultsBuilder(0).getSubmittedBuilder().clearReceipt().setLevel(level);
              return changed.build();
            }));
    assertTrue(client.submit(access()).isProven(), "the receipt is fetched");
    proxy.refusals.put("GetReceipt", Status.UNIMPLEMENTED.asRuntimeException(new Metadata()));
    LedgerRecord record = access();
    long leaf = assertThrows(ReceiptUnavailableException.class, () -> client.submit(record)).leaf();
    assertWrittenOnce(client, record, leaf);
  }

  @Test
  void theServerEncodesEveryKindToTheSameBytes() throws Exception {
    for (JsonNode vector :
        new ObjectMapper()
            .readTree(new File("../../../tests/vectors/record.json"))
            .get("records")) {
      Record record =
          Record.parseFrom(ByteString.fromHex(vector.get("record").textValue())).toBuilder()
              .setLedgerId(client.trustFile().ledgerId())
              .build();
      EncodeRecordResponse encoded =
          LedgerServiceGrpc.newBlockingStub(proxy.upstream)
              .withWaitForReady()
              .encodeRecord(EncodeRecordRequest.newBuilder().setRecord(record).build());
      assertEquals(record.toByteString(), encoded.getRecord().getRecord());
      assertEquals(
          Suite.BLAKE3.recordDigest(encoded.getRecord().getBlind(), record.toByteString()),
          encoded.getRecordDigest());
    }
  }

  private void assertDetected(String method, UnaryOperator<byte[]> change, Executable call) {
    long before = proxy.calls(method);
    proxy.responses.put(method, change);
    assertThrows(VerificationException.class, call, method);
    proxy.responses.remove(method);
    assertEquals(before + 1, proxy.calls(method), method + " was retried");
  }

  /** Changes the byte at an offset from the marker, in each message that contains the marker. */
  private static UnaryOperator<byte[]> flip(ByteString marker, int offset) {
    return message -> {
      int at = new String(message, ISO_8859_1).indexOf(marker.toString(ISO_8859_1));
      if (at >= 0) {
        message[at + offset] = (byte) (message[at + offset] == 'A' ? 'B' : 'A');
      }
      return message;
    };
  }

  private static byte[] breakFirstTag(byte[] message) {
    message[0] |= 7;
    return message;
  }

  private static StatusRuntimeException refusal(Reason reason, long ledgerTimeMs) {
    return Proxy.refusal(
        Status.Code.FAILED_PRECONDITION,
        reason,
        Map.of("ledger_time_ms", String.valueOf(ledgerTimeMs)));
  }

  private static ByteString text(String text) {
    return ByteString.copyFromUtf8(text);
  }
}
