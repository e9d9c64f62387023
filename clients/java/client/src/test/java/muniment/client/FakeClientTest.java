package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionException;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.AuthorisationRevoked;
import muniment.client.records.LedgerRecord;
import muniment.client.records.Side;
import muniment.v1.RecordOuterClass.Record;
import muniment.verifier.Flag;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.Outcome;
import muniment.verifier.Receipt;
import muniment.verifier.ReceiptVerifier;
import muniment.verifier.TrustFile;
import muniment.verifier.Verdict;
import org.junit.jupiter.api.Test;

/** The client for unit tests. */
final class FakeClientTest {
  private static final LedgerRecord FIRST = access("first");
  private static final LedgerRecord SECOND = access("second");

  private final FakeClient ledger = new FakeClient();

  private static LedgerRecord access(String exchange) {
    var body = AccessExecuted.builder().side(Side.PROVIDER).exchange(exchange);
    body.provider("bureau:hefei").consumer("bureau:bozhou").dataSet("dataset:lawyers");
    return LedgerRecord.builder(body.build()).actor(Actor.ofSystem("system:gateway")).build();
  }

  @Test
  void aPermitThatFailsAfterItsRecordIsCorrectedAndCannotBeResumed() {
    ledger.loseNextResponse();
    var lost = assertThrows(OutcomeUnknownException.class, () -> ledger.permit(FIRST));
    assertThrows(IllegalArgumentException.class, () -> ledger.resume(lost));

    ledger.withholdNextReceipt();
    assertThrows(OutcomeUnknownException.class, () -> ledger.permit(SECOND));

    ledger.failNext(new UnavailableException("down", null));
    assertThrows(UnavailableException.class, () -> ledger.permit(SECOND));

    List<Long> corrected =
        ledger.records().stream()
            .map(LedgerRecord::toMessage)
            .filter(Record::hasCorrected)
            .map(record -> record.getCorrected().getTarget().getIndex())
            .toList();
    assertEquals(List.of(0L, 2L), corrected);
    assertEquals(4, ledger.treeSize());
  }

  @Test
  void aPermitIsDeniedEvenIfItsAttemptCannotBeWritten() {
    ledger.judgeWith(record -> new Verdict(Flag.A03.mask()));
    ledger.failNext(new UnavailableException("down", null));

    var denial = assertThrows(DeniedException.class, () -> ledger.permit(FIRST));
    assertEquals(List.of(Flag.A03), denial.verdict().flags());
    assertTrue(denial.attempt().isEmpty());
    assertEquals(List.of(), ledger.records());
  }

  @Test
  void aPermitIsOnlyForWhatIsAboutToHappen() {
    LedgerRecord dated = ledger.permit(FIRST).record();
    LedgerRecord numbered = FIRST.toBuilder().stream("gateway", 1).build();
    LedgerRecord decision = LedgerRecord.of(new AuthorisationRevoked(0, Instant.now(), ""));

    for (LedgerRecord record : List.of(dated, numbered, decision)) {
      assertThrows(IllegalArgumentException.class, () -> ledger.permit(record));
    }
  }

  @Test
  void aPermitIsNotForTheConsumersSide() {
    var body = AccessExecuted.builder().side(Side.CONSUMER).exchange("called");
    body.provider("bureau:hefei").consumer("bureau:bozhou").dataSet("dataset:lawyers");
    LedgerRecord planned =
        LedgerRecord.builder(body.build()).actor(Actor.ofSystem("system:gateway")).build();

    var refusal = assertThrows(IllegalArgumentException.class, () -> ledger.permit(planned));
    assertTrue(refusal.getMessage().contains("a permit is for the side that serves"));
    assertEquals(List.of(), ledger.records());
  }

  @Test
  void anyLaterLeafFailsACondition() {
    ledger.submitBatchIfUnchangedSince(0, List.of(FIRST, SECOND));

    var stale = assertThrows(RefusedException.class, () -> ledger.submitIfUnchangedSince(1, FIRST));
    assertEquals(Reason.CONDITION_FAILED, stale.reason());
    assertEquals(2, ledger.submitIfUnchangedSince(ledger.treeSize(), FIRST).leaf());
  }

  @Test
  void aResumedWriteIsAppendedOnce() {
    ledger.loseNextResponse();
    var lost = assertThrows(OutcomeUnknownException.class, () -> ledger.submit(FIRST));
    assertTrue(ledger.resume(lost).get(0).duplicate());
    ledger.failNext(new OutcomeUnknownException(new UnavailableException("down", null)));
    var unsent = assertThrows(OutcomeUnknownException.class, () -> ledger.submit(SECOND));
    assertFalse(ledger.resume(unsent).get(0).duplicate());
    assertEquals(List.of(FIRST, SECOND), ledger.records());
  }

  @Test
  void itFailsAsItIsTold() {
    var down = new UnavailableException("down", null);
    ledger.failNext(down);
    var failed = assertThrows(CompletionException.class, ledger.submitAsync(FIRST)::join);
    assertSame(down, failed.getCause());
    assertThrows(RefusedException.class, () -> ledger.submit(access("a\nb")));

    ledger.judgeWith(
        record -> {
          if (record == SECOND) {
            throw new RefusedException(Reason.DECISION_REFUSED, "no");
          }
          return new Verdict(1);
        });
    List<LedgerRecord> batch = List.of(FIRST, SECOND);
    var partial = assertThrows(PartialBatchException.class, () -> ledger.submitBatch(batch));
    assertEquals(Set.of(1), partial.failed().keySet());
    assertEquals(new Verdict(1), partial.written().get(0).verdict());

    ledger.withholdNextReceipt();
    RecordWriter writer = ledger.writer();
    batch.forEach(writer::submit);
    assertThrows(WriterStoppedException.class, () -> writer.submit(FIRST));
    long late = assertThrows(ReceiptUnavailableException.class, writer::close).leaf();
    assertEquals(FIRST.body(), ledger.get(late).record().orElseThrow().body());
    assertEquals(List.of(FIRST, FIRST), ledger.records());
  }

  @Test
  void itsReceiptIsNoEvidence() throws Exception {
    TrustFile trust = TrustFile.read(Path.of("../../go/verify/testdata/trust.json"));
    Receipt receipt = ledger.submit(FIRST).receipt().orElseThrow();
    var rejection =
        assertThrows(
            InvalidEvidenceException.class,
            () -> ReceiptVerifier.of(trust).verify(receipt.toByteArray()));
    assertEquals(Outcome.MALFORMED, rejection.outcome());
    assertThrows(InvalidEvidenceException.class, () -> trust.verify(receipt.checkpoint()));
  }
}
