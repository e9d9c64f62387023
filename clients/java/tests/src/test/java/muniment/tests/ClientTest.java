package muniment.tests;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static muniment.tests.Support.GATEWAY;
import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.access;
import static muniment.tests.Support.accessBody;
import static muniment.tests.Support.accesses;
import static muniment.tests.Support.assertMentions;
import static muniment.tests.Support.assertWrittenOnce;
import static muniment.tests.Support.failureOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.dataformat.toml.TomlMapper;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;
import muniment.client.AccessCheck;
import muniment.client.Confirmation;
import muniment.client.Entry;
import muniment.client.MunimentClient;
import muniment.client.PartialBatchException;
import muniment.client.Query;
import muniment.client.Reason;
import muniment.client.RecordWriter;
import muniment.client.RefusedException;
import muniment.client.SequenceConflictException;
import muniment.client.Submitted;
import muniment.client.Watch;
import muniment.client.WriterStoppedException;
import muniment.client.records.AccessExecuted;
import muniment.client.records.AuthorisationGranted;
import muniment.client.records.AuthorisationResumed;
import muniment.client.records.AuthorisationRevoked;
import muniment.client.records.AuthorisationSuspended;
import muniment.client.records.Body;
import muniment.client.records.CataloguePublished;
import muniment.client.records.CatalogueWithdrawn;
import muniment.client.records.DataDelivered;
import muniment.client.records.DataItem;
import muniment.client.records.DeliveryAcknowledged;
import muniment.client.records.GeneratedBody;
import muniment.client.records.Interval;
import muniment.client.records.LedgerRecord;
import muniment.client.records.LicenceIssued;
import muniment.client.records.LicenceRevoked;
import muniment.client.records.LicenceUse;
import muniment.client.records.LicenceUsed;
import muniment.client.records.ShareClass;
import muniment.client.records.SharingMode;
import muniment.client.records.Visibility;
import muniment.junit.MunimentExtension;
import muniment.v1.RecordOuterClass;
import muniment.v1.RecordOuterClass.Annotated;
import muniment.verifier.Flag;
import muniment.verifier.Leaf;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Every call, against the fixture that users get. */
final class ClientTest {
  @RegisterExtension static final MunimentExtension LEDGER = MunimentExtension.create();

  private final MunimentClient hefei = LEDGER.client("hefei").withDeadline(PATIENCE);
  private final MunimentClient bozhou = LEDGER.client("bozhou").withDeadline(PATIENCE);

  @Test
  void everyNativeBodyIsAcceptedAndReadBack() {
    Instant now = Instant.ofEpochMilli(System.currentTimeMillis());
    Interval valid = Interval.between(now.minusSeconds(3600), now.plusSeconds(3600));
    byte[] digest = "d".repeat(32).getBytes(US_ASCII);
    roundTrip(
        CataloguePublished.builder()
            .dataSet("dataset:lawyers")
            .provider("bureau:hefei")
            .title("律师")
            .items(List.of(new DataItem("name", "Name", 2)))
            .shareClass(ShareClass.UNCONDITIONAL)
            .modes(List.of(SharingMode.INTERFACE, SharingMode.FILE))
            .build());
    long grant =
        roundTrip(
                AuthorisationGranted.builder()
                    .grantor("bureau:hefei")
                    .grantee("bureau:bozhou")
                    .dataSets(List.of("dataset:lawyers"))
                    .valid(valid)
                    .build())
            .leaf();

    AccessExecuted access =
        accessBody("covered").authorisation(grant).items(List.of("name")).build();
    AccessCheck check = bozhou.checkAccess(LedgerRecord.of(access));
    assertEquals("no flags", check.verdict().toString());
    assertFalse(check.isProven());
    assertEquals(List.of(), roundTrip(access).verdict().flags());

    roundTrip(
        DataDelivered.builder()
            .exchange("file")
            .authorisation(grant)
            .provider("bureau:hefei")
            .consumer("bureau:bozhou")
            .dataSet("dataset:lawyers")
            .period(valid)
            .rows(3)
            .digest(digest)
            .build());
    roundTrip(
        DeliveryAcknowledged.builder()
            .exchange("file")
            .provider("bureau:hefei")
            .consumer("bureau:bozhou")
            .rows(3)
            .digest(digest)
            .build());
    roundTrip(
        LicenceIssued.builder()
            .licence("licence:a")
            .type("lawyer")
            .issuer("bureau:hefei")
            .holderTag(digest)
            .valid(Interval.startingAt(now))
            .digest(digest)
            .build());
    roundTrip(
        LicenceUsed.builder()
            .licence("licence:a")
            .issuer("bureau:hefei")
            .relying("bureau:bozhou")
            .mode(LicenceUse.CHECKED)
            .build());
    roundTrip(new LicenceRevoked("licence:a", "bureau:hefei", now, "expired"));
    roundTrip(new AuthorisationSuspended(grant, now, "audit"));
    roundTrip(new AuthorisationResumed(grant, now, ""));
    roundTrip(new AuthorisationRevoked(grant, now, "ended"));
    roundTrip(new CatalogueWithdrawn("dataset:lawyers", "replaced"));
    var target = RecordOuterClass.Leaf.newBuilder().setIndex(grant);
    roundTrip(
        new GeneratedBody(Annotated.newBuilder().setTarget(target).setNote("reviewed").build()));

    LedgerRecord later = LedgerRecord.builder(access).occurredAt(now.plusSeconds(1800)).build();
    assertTrue(bozhou.checkAccessAsync(later).join().verdict().has(Flag.A03));
  }

  @Test
  void anAccessCheckJudgesTheVisibilityAndTheStream() {
    LedgerRecord.Builder record = access("checked");
    assertEquals(List.of(Flag.A01), hefei.checkAccess(record.build()).verdict().flags());
    record.confidential(Visibility.HIDDEN, 3);
    assertEquals(List.of(Flag.A01, Flag.V01), hefei.checkAccess(record.build()).verdict().flags());

    Instant now = Instant.now();
    hefei.submit(access("first").stream("checked", 0).occurredAt(now).build());
    LedgerRecord earlier =
        access("second").stream("checked", 1).occurredAt(now.minusSeconds(3600)).build();
    assertTrue(hefei.checkAccess(earlier).verdict().has(Flag.T03));
  }

  private Submitted roundTrip(Body body) {
    Submitted written = hefei.submit(LedgerRecord.builder(body).actor(GATEWAY).build());
    Entry entry = hefei.get(written.leaf());
    assertTrue(written.isProven() && entry.isProven());
    assertEquals(written.receipt().orElseThrow().leaf(), entry.leaf());
    assertEquals(body, entry.record().orElseThrow().body());
    return written;
  }

  @Test
  void aFlaggedRecordIsWrittenAndWithheldFromOthers() {
    Submitted written = hefei.submitAsync(access()).join();
    assertEquals(List.of(Flag.A01), written.verdict().flags());
    MunimentClient wuhu = LEDGER.client("wuhu").withDeadline(PATIENCE);
    assertTrue(wuhu.receiptAsync(written.leaf()).join().leaf().isWithheld());
    Entry entry = wuhu.getAsync(written.leaf()).join();
    assertEquals(Optional.empty(), entry.record());
    assertTrue(entry.isProven());
  }

  @Test
  void aCommitAcknowledgementIsUnproven() {
    Submitted written = hefei.submit(access(), Confirmation.COMMIT);
    assertFalse(written.isProven());
    assertEquals(written.acceptedAt(), hefei.receipt(written.leaf()).leaf().acceptedAt());
  }

  @Test
  void aRefusalHasItsReasonAndField() {
    LedgerRecord wrong =
        LedgerRecord.builder(accessBody("wrong").provider("uscc:91350100M000100Y44").build())
            .actor(GATEWAY)
            .build();
    RefusedException refusal = assertThrows(RefusedException.class, () -> hefei.submit(wrong));
    assertEquals(Reason.INVALID_IDENTIFIER, refusal.reason());
    assertEquals("record.record.access_executed.provider", refusal.violations().get(0).subject());
    refusal =
        assertThrows(RefusedException.class, () -> hefei.submitBatch(List.of(access(), wrong)));
    assertEquals("1", refusal.metadata().get("malformed"));
    assertEquals(
        Reason.NOT_FOUND,
        assertInstanceOf(RefusedException.class, failureOf(hefei.getAsync(1L << 40))).reason());
  }

  @Test
  void aBatchReportsEachRecord() {
    List<LedgerRecord> batch = List.of(access(), refusedDecision(), access());
    var partial = assertThrows(PartialBatchException.class, () -> hefei.submitBatch(batch));
    assertEquals(Set.of(0, 2), partial.written().keySet());
    assertTrue(partial.written().get(2).isProven());
    assertEquals(
        Reason.DECISION_REFUSED,
        assertInstanceOf(RefusedException.class, partial.failed().get(1)).reason());
    assertEquals(List.of(), hefei.submitBatchAsync(List.of()).join());
    assertMentions(
        "use a RecordWriter",
        assertThrows(RefusedException.class, () -> hefei.submitBatch(accesses(2049))));
  }

  @Test
  void aWriterStopsAtTheFirstRefusal() {
    RecordWriter writer = hefei.writer();
    LedgerRecord before = access();
    CompletableFuture<Submitted> first = writer.submit(before);
    CompletableFuture<Submitted> refused = writer.submit(refusedDecision());
    CompletableFuture<Submitted> after =
        CompletableFuture.completedFuture(access("never").build()).thenCompose(writer::submit);
    RefusedException refusal = assertThrows(RefusedException.class, writer::close);
    assertSame(refusal, failureOf(refused));
    assertInstanceOf(WriterStoppedException.class, failureOf(after));
    assertWrittenOnce(hefei, before, first.join().leaf());
    assertEquals(1, hefei.list(Query.all().fromLeaf(first.join().leaf()).submitter(1)).count());
  }

  @Test
  void aNewClientResendsAnOutboxAndNothingIsAppended() {
    Instant time = Instant.now();
    List<LedgerRecord> rows =
        IntStream.range(0, 300)
            .mapToObj(i -> access("row-" + i).stream("outbox", i).occurredAt(time).build())
            .toList();
    List<Long> leaves =
        hefei.submitBatch(rows, Confirmation.COMMIT).stream().map(Submitted::leaf).toList();
    try (MunimentClient restarted = LEDGER.builder("hefei").deadline(PATIENCE).build()) {
      List<CompletableFuture<Submitted>> resent;
      try (RecordWriter writer = restarted.writer()) {
        resent = rows.stream().map(writer::submit).toList();
      }
      assertEquals(leaves, resent.stream().map(row -> row.join().leaf()).toList());
      assertTrue(resent.stream().allMatch(row -> row.join().duplicate() && row.join().isProven()));
      assertEquals(leaves.get(0), restarted.submit(rows.get(0)).leaf());
      assertEquals(
          leaves,
          restarted.submitBatch(rows, Confirmation.COMMIT).stream().map(Submitted::leaf).toList());
      LedgerRecord changed = access("changed").stream("outbox", 1).occurredAt(time).build();
      assertThrows(SequenceConflictException.class, () -> restarted.submit(changed));
    }
    assertEquals(300, hefei.list(Query.all().fromLeaf(leaves.get(0)).submitter(1)).count());
  }

  @Test
  void aWriterExceedsItsWindowAndAListItsPage() {
    List<CompletableFuture<Submitted>> written;
    try (RecordWriter writer = hefei.writer(Confirmation.COMMIT)) {
      written = accesses(2500).stream().map(writer::submit).toList();
    }
    List<Long> leaves = written.stream().map(each -> each.join().leaf()).toList();
    long last = hefei.receipt(leaves.get(2499)).leaf().index();
    Query range = Query.all().fromLeaf(leaves.get(0)).untilLeaf(last + 1);
    List<Entry> entries = bozhou.list(range).toList();
    assertTrue(entries.stream().allMatch(Entry::isProven));
    assertEquals(
        leaves,
        entries.stream()
            .map(Entry::leaf)
            .filter(leaf -> leaf.submitter() == 1)
            .map(Leaf::index)
            .toList());
    assertEquals(0, bozhou.list(range.flaggedWithAny(Flag.S02)).count());
    assertEquals(0, bozhou.list(range.acceptedBefore(Instant.EPOCH)).count());
  }

  @Test
  void closingAWatchEndsItsStream() throws Exception {
    long leaf = hefei.submit(access()).leaf();
    Watch watch = hefei.watch(Query.all().fromLeaf(leaf).submitter(1));
    assertEquals(leaf, watch.poll(PATIENCE).orElseThrow().leaf().index());
    assertEquals(Optional.empty(), watch.poll(Duration.ofMillis(100)));
    FutureTask<List<Entry>> rest = new FutureTask<>(() -> watch.stream().toList());
    new Thread(rest).start();
    assertTrue(hefei.get(leaf).isProven());
    watch.close();
    assertEquals(List.of(), rest.get());
  }

  @Test
  void anotherBureausMemberDoesNotSignForAClientWithoutAKey() throws Exception {
    String other =
        new TomlMapper()
            .readTree(LEDGER.contextsFile().toFile())
            .at("/contexts/wuhu/endpoints/0")
            .textValue();
    try (MunimentClient client =
        LEDGER.builder("hefei").endpoints(List.of(other)).deadline(PATIENCE).build()) {
      assertEquals(
          Reason.ATTRIBUTION_REQUIRED,
          assertThrows(RefusedException.class, () -> client.submit(access())).reason());
    }
  }

  private static LedgerRecord refusedDecision() {
    return LedgerRecord.of(new CatalogueWithdrawn("dataset:unknown", ""));
  }
}
