package muniment.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import muniment.client.MunimentClient;
import muniment.client.OutcomeUnknownException;
import muniment.client.Reason;
import muniment.client.RefusedException;
import muniment.client.Submitted;
import muniment.client.records.AuthorisationGranted;
import muniment.client.records.AuthorisationResumed;
import muniment.client.records.AuthorisationSuspended;
import muniment.client.records.CataloguePublished;
import muniment.client.records.Interval;
import muniment.client.records.LedgerRecord;
import muniment.client.records.ShareClass;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Conditional decisions. Each test starts with a grant whose suspension is the newest leaf. */
final class ConditionTest extends OneLedger {
  private Proxy proxy;
  private MunimentClient client;
  private LedgerRecord suspension;
  private LedgerRecord resumption;
  private long staleSize;

  @BeforeEach
  void suspendAGrant() throws Exception {
    proxy = new Proxy(ledger);
    client = ledger.client("hefei").endpoints(proxy.endpoints()).build();

    String dataSet = "dataset:" + UUID.randomUUID();
    var entry =
        CataloguePublished.builder()
            .dataSet(dataSet)
            .provider("bureau:hefei")
            .title("Lawyers")
            .shareClass(ShareClass.CONDITIONAL);
    client.submit(LedgerRecord.of(entry.build()));

    var terms =
        AuthorisationGranted.builder()
            .grantor("bureau:hefei")
            .grantee("bureau:bozhou")
            .dataSets(List.of(dataSet))
            .valid(Interval.between(Instant.now(), Instant.now().plusSeconds(3600)));
    long grant = client.submit(LedgerRecord.of(terms.build())).leaf();
    suspension = LedgerRecord.of(new AuthorisationSuspended(grant, Instant.now(), "a leak"));
    resumption = LedgerRecord.of(new AuthorisationResumed(grant, Instant.now(), "repaired"));

    staleSize = client.treeSize();
    client.submit(suspension);
  }

  @AfterEach
  void close() {
    client.close();
    proxy.close();
  }

  @Test
  void aStaleResumptionIsRefusedAfterOneAttempt() {
    long callsBefore = proxy.calls("SubmitEach");

    assertStaleResumptionIsRefused();
    assertEquals(callsBefore + 1, proxy.calls("SubmitEach"));
  }

  @ParameterizedTest
  @EnumSource(names = {"EXPIRED", "CLIENT_CLOCK"})
  void aRenewedRequestIdKeepsTheCondition(Reason untimely) {
    proxy.refusals.put(
        "SubmitEach", Proxy.refusal(Status.Code.FAILED_PRECONDITION, untimely, Map.of()));

    assertStaleResumptionIsRefused();
  }

  @Test
  void theRetryOfACurrentResumptionGetsTheFirstResult() {
    long size = client.treeSize();
    proxy.responses.put("SubmitEach", response -> null);
    proxy.afterDrop = Status.DATA_LOSS;
    var unknown =
        assertThrows(
            OutcomeUnknownException.class, () -> client.submitIfUnchangedSince(size, resumption));

    proxy.responses.clear();
    Submitted written = client.resume(unknown).get(0);
    assertTrue(written.duplicate() && written.isProven());
    assertEquals(size, written.leaf());
  }

  @Test
  void theRecordsOfABatchAreNoChangesForEachOther() {
    long size = client.treeSize();
    List<LedgerRecord> batch = List.of(resumption, suspension, resumption);

    assertEquals(size + 2, client.submitBatchIfUnchangedSince(size, batch).get(2).leaf());
  }

  private void assertStaleResumptionIsRefused() {
    var refusal =
        assertThrows(
            RefusedException.class, () -> client.submitIfUnchangedSince(staleSize, resumption));
    assertEquals(Reason.CONDITION_FAILED, refusal.reason());
  }
}
