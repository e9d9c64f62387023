package muniment.tests;

import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.access;
import static muniment.tests.Support.assertMentions;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import muniment.client.Answer;
import muniment.client.ClientBuilder;
import muniment.client.ConfigurationException;
import muniment.client.Entry;
import muniment.client.MunimentClient;
import muniment.client.Query;
import muniment.client.Question;
import muniment.client.Submitted;
import muniment.client.VerificationException;
import muniment.client.Watch;
import muniment.v1.Members.GetMembersResponse;
import muniment.v1.Proof.GetReceiptRequest;
import muniment.v1.Submit.SubmitEachRequest;
import muniment.verifier.AnswerFile;
import muniment.verifier.AnswerVerifier;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.Outcome;
import muniment.verifier.Receipt;
import muniment.verifier.ReceiptVerifier;
import muniment.verifier.TrustFile;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Clients with the founders' trust file, after Fuyang has joined and Wuhu has left. */
@Isolated("members that are starved of processor time do not count as healthy")
final class MembersTest {
  private static final List<Entry> WATCHED = new ArrayList<>();

  private static Bureaus bureaus;
  private static TrustFile founders;

  /** Ends at epoch 1. */
  private static TrustFile second;

  /** Open since the founding. */
  private static MunimentClient client;

  /** Shares the state directory of that client, and has made no call. */
  private static MunimentClient bystander;

  private static Receipt before;
  private static Receipt joined;
  private static Receipt after;

  /** The watch is the first call to meet epoch 1, and a write the first to meet epoch 2. */
  @BeforeAll
  static void changeTheMembers(@TempDir Path directory) throws Exception {
    bureaus = new Bureaus(directory);
    bureaus.found("hefei", "bozhou", "wuhu");
    founders = TrustFile.read(bureaus.file("hefei/trust.json"));
    client = hefei("shared").build();
    bystander = hefei("shared").build();
    try (Watch watch = client.watch(Query.all())) {
      before = submit(client, 0);
      watchUntil(watch, before);

      bureaus.join("fuyang", "hefei", "bozhou");
      bureaus.awaitMembers("hefei", "bozhou", "wuhu", "fuyang");
      try (MunimentClient fuyang = bureaus.client("fuyang").build()) {
        joined = submit(fuyang, 1);
      }
      watchUntil(watch, joined);

      bureaus.decide("fuyang", "trust update");
      second = TrustFile.read(bureaus.file("fuyang/trust.json"));

      bureaus.remove("wuhu", "hefei", "bozhou", "fuyang");
      bureaus.awaitMembers("hefei", "bozhou", "fuyang");
      after = submit(client, 2);
      watchUntil(watch, after);
    }
  }

  @AfterAll
  static void stop() {
    bureaus.close();
    client.close();
    bystander.close();
  }

  @Test
  void theListAndTheWatchHaveEveryRecord() {
    List<Entry> listed = client.list(Query.all()).limit(WATCHED.size()).toList();
    assertEquals(digests(WATCHED), digests(listed));
    assertTrue(listed.stream().allMatch(Entry::isProven));
    assertEquals(4, listed.get((int) joined.leaf().index()).leaf().submitter());
    assertTrue(
        listed.stream()
            .flatMap(entry -> entry.record().stream())
            .anyMatch(record -> record.toMessage().getPolicyAdopted().getVersion() == 0xffffffff),
        "the invitation is listed");
  }

  @Test
  void receiptsVerifyWithTheFirstTrustFile() throws Exception {
    for (Receipt written : List.of(before, joined, after)) {
      byte[] text = client.receipt(written.leaf().index()).toByteArray();
      Receipt read = ReceiptVerifier.of(founders).verify(text);
      assertEquals(written.leaf().recordDigest(), read.leaf().recordDigest());
    }
  }

  @Test
  void aSavedAnswerVerifiesWithTheFirstTrustFile(@TempDir Path directory) throws Exception {
    Path file = directory.resolve("fuyang.answer");
    client.query(Question.all().submitters(4).kinds(joined.leaf().kind())).save(file);
    List<Long> leaves = new ArrayList<>();
    AnswerVerifier answer = AnswerFile.verify(founders, file, leaf -> leaves.add(leaf.index()));
    assertTrue(leaves.contains(joined.leaf().index()), leaves::toString);
    assertEquals(2, answer.checkpoint().epoch());
    assertTrue(answer.dependsOnOldKeys());
  }

  @Test
  void everyCallLearnsTheEpochsWithOrWithoutALaterPin() {
    for (Consumer<MunimentClient> call : calls()) {
      for (String state : List.of("empty-" + UUID.randomUUID(), "shared")) {
        try (MunimentClient fresh = hefei(state).build()) {
          call.accept(fresh);
          assertFalse(fresh.trustFile().endsBefore(after.checkpoint()));
        }
      }
    }
  }

  @Test
  void aRunningClientSharesItsDirectoryWithALaterPin() {
    assertEquals(before.leaf().index(), bystander.receipt(before.leaf().index()).leaf().index());
    assertFalse(bystander.trustFile().endsBefore(after.checkpoint()));
  }

  @Test
  void anUpdatedTrustFileWorks() throws Exception {
    bureaus.decide("fuyang", "trust update");
    try (MunimentClient updated = bureaus.client("fuyang").build()) {
      assertFalse(updated.trustFile().endsBefore(after.checkpoint()));
      submit(updated, 2);
      updated.receipt(before.leaf().index());
    }
  }

  @Test
  void shortReceiptsNameTheEpochOfTheTrustFile() throws Exception {
    assertSends(0, hefei("short"));
    assertSends(1, hefei("short").shortReceipts(true));
    assertSends(1, shortContext());
    assertSends(0, shortContext().shortReceipts(false));
  }

  @Test
  void shortReceiptsNeverNameAnEpochThatAnotherClientLearned() throws Exception {
    try (MunimentClient learner = hefei("learner").trustFile(second).build()) {
      submit(learner, 2);
      assertSends(1, shortContext(), learner.trustFile());
    }
  }

  @Test
  void shortReceiptsNeedTheTrustFileThatWasNamed() throws Exception {
    try (MunimentClient writer = shortContext().trustFile(second).build()) {
      for (Receipt receipt : receiptsOfEveryCall(writer)) {
        byte[] text = receipt.toByteArray();
        ReceiptVerifier.of(second).verify(text);

        InvalidEvidenceException refusal =
            assertThrows(
                InvalidEvidenceException.class, () -> ReceiptVerifier.of(founders).verify(text));
        assertEquals(Outcome.UNDECIDABLE, refusal.outcome());
      }
    }
  }

  @Test
  void aForgedPinOfALaterEpochIsRefused() throws Exception {
    String name = HexFormat.of().formatHex(founders.ledgerId().toByteArray()) + ".checkpoint";
    String note = after.checkpoint().note().toStringUtf8().replaceFirst("\n(\\d+)\n", "\n1$1\n");
    Files.writeString(Files.createDirectory(bureaus.file("forged")).resolve(name), note);
    try (MunimentClient fresh = hefei("forged").build()) {
      assertMentions(
          "not a valid checkpoint",
          assertThrows(ConfigurationException.class, () -> fresh.list(Query.all()).toList()));
    }
  }

  @Test
  void invalidHandoversAreRefusedUnlessAnotherMemberHasValidOnes() throws Exception {
    List<Consumer<GetMembersResponse.Builder>> changes =
        List.of(
            GetMembersResponse.Builder::clearHandovers,
            response -> response.removeHandovers(0),
            response -> response.removeHandovers(1),
            response -> {
              var handover = response.getHandoversBuilder(1);
              handover.setMembers(replace(handover.getMembers(), " q 2 ", " q 3 "));
            },
            response -> {
              var handover = response.getHandoversBuilder(0);
              handover.setCheckpoint(replace(handover.getCheckpoint(), "(?s)(\n\n.*?\n).*", "$1"));
            });
    try (Proxy proxy = new Proxy(bureaus);
        MunimentClient deceived = hefei("deceived").endpoints(proxy.endpoints()).build()) {
      for (var change : changes) {
        proxy.responses.put("GetMembers", rewrite(change));
        assertThrows(VerificationException.class, () -> deceived.list(Query.all()).toList());
        assertThrows(VerificationException.class, () -> deceived.receipt(after.leaf().index()));
        assertTrue(deceived.trustFile().endsBefore(joined.checkpoint()));
      }

      // A saved answer needs the handovers, even if the client already knows their epochs.
      proxy.responses.clear();
      Answer answer = deceived.query(Question.all());
      for (var change : changes) {
        proxy.responses.put("GetMembers", rewrite(change));
        assertThrows(VerificationException.class, () -> answer.save(bureaus.file("answer")));
      }

      // The later pin makes GetMembers the first read, which goes to the first endpoint.
      long asked = proxy.calls("GetMembers");
      List<String> endpoints = List.of(proxy.endpoints().get(0), bureaus.address("hefei"));
      try (MunimentClient fresh = hefei("shared").endpoints(endpoints).build()) {
        assertTrue(fresh.list(Query.all()).findFirst().orElseThrow().isProven());
      }
      assertTrue(proxy.calls("GetMembers") > asked);
    }
  }

  private static ClientBuilder hefei(String state) {
    return bureaus.client("hefei").trustFile(founders).stateDirectory(bureaus.file(state));
  }

  /** Loads a copy of Hefei's context that asks for short receipts. */
  private static ClientBuilder shortContext() throws IOException {
    String title = "[contexts.hefei]\n";
    String contexts = Files.readString(bureaus.file("hefei/contexts.toml"));
    Path copy = bureaus.file("hefei/short-" + UUID.randomUUID() + ".toml");
    Files.writeString(copy, contexts.replace(title, title + "short_receipts = true\n"));

    return MunimentClient.builder().context(copy, "hefei").deadline(PATIENCE);
  }

  private static void assertSends(long epoch, ClientBuilder builder) throws IOException {
    assertSends(epoch, builder, second);
  }

  /** Checks the trusted epoch of each request, before and after the client knows epoch 2. */
  private static void assertSends(long epoch, ClientBuilder builder, TrustFile trust)
      throws IOException {
    Set<String> sent = ConcurrentHashMap.newKeySet();
    try (Proxy proxy = new Proxy(bureaus);
        MunimentClient writer = builder.trustFile(trust).endpoints(proxy.endpoints()).build()) {
      proxy.requests.put(
          "SubmitEach",
          Proxy.edit(
              SubmitEachRequest.parser(),
              request -> {
                sent.add("SubmitEach " + request.getTrustedEpoch());
                return request;
              }));
      proxy.requests.put(
          "GetReceipt",
          Proxy.edit(
              GetReceiptRequest.parser(),
              request -> {
                sent.add("GetReceipt " + request.getTrustedEpoch());
                return request;
              }));

      receiptsOfEveryCall(writer);
      assertFalse(writer.trustFile().endsBefore(after.checkpoint()));
      receiptsOfEveryCall(writer);
    }

    assertEquals(Set.of("SubmitEach " + epoch, "GetReceipt " + epoch), sent);
  }

  /** Returns the receipts of a write, a batch and a read. */
  private static List<Receipt> receiptsOfEveryCall(MunimentClient writer) {
    Receipt written = submit(writer, 2);
    List<Receipt> receipts = new ArrayList<>(List.of(written));

    for (Submitted result : writer.submitBatch(List.of(access(), access()))) {
      receipts.add(result.receipt().orElseThrow());
    }

    receipts.add(writer.receipt(written.leaf().index()));
    return receipts;
  }

  private static Receipt submit(MunimentClient writer, long epoch) {
    Receipt receipt = writer.submit(access()).receipt().orElseThrow();
    assertEquals(epoch, receipt.checkpoint().epoch());
    assertFalse(receipt.dependsOnOldKeys());
    return receipt;
  }

  private static void watchUntil(Watch watch, Receipt last) {
    while (WATCHED.size() <= last.leaf().index()) {
      WATCHED.add(watch.poll(PATIENCE).orElseThrow());
    }
  }

  private static List<Consumer<MunimentClient>> calls() {
    long leaf = after.leaf().index();
    return List.of(
        fresh -> submit(fresh, 2),
        fresh -> fresh.get(leaf),
        fresh -> fresh.query(Question.all()).stream().toList(),
        fresh -> fresh.receipt(leaf),
        fresh -> fresh.list(Query.all()).toList(),
        fresh -> {
          try (Watch watch = fresh.watch(Query.all().fromLeaf(leaf))) {
            watch.poll(PATIENCE).orElseThrow();
          }
        });
  }

  private static List<ByteString> digests(List<Entry> entries) {
    return entries.stream().map(entry -> entry.leaf().recordDigest()).toList();
  }

  private static ByteString replace(ByteString text, String pattern, String replacement) {
    return ByteString.copyFromUtf8(text.toStringUtf8().replaceFirst(pattern, replacement));
  }

  private static UnaryOperator<byte[]> rewrite(Consumer<GetMembersResponse.Builder> change) {
    return Proxy.edit(
        GetMembersResponse.parser(),
        response -> {
          GetMembersResponse.Builder changed = response.toBuilder();
          change.accept(changed);
          return changed.build();
        });
  }
}
