import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import muniment.client.Answer;
import muniment.client.CertificateRefusedException;
import muniment.client.ClientBuilder;
import muniment.client.ConfigurationException;
import muniment.client.Confirmation;
import muniment.client.Entry;
import muniment.client.MunimentClient;
import muniment.client.MunimentException;
import muniment.client.OutcomeUnknownException;
import muniment.client.PartialBatchException;
import muniment.client.Query;
import muniment.client.Question;
import muniment.client.Reason;
import muniment.client.ReceiptUnavailableException;
import muniment.client.RecordWriter;
import muniment.client.RefusedException;
import muniment.client.SequenceConflictException;
import muniment.client.Submitted;
import muniment.client.UnavailableException;
import muniment.client.VerificationException;
import muniment.client.Watch;
import muniment.client.WriterStoppedException;
import muniment.client.records.AccessExecuted;
import muniment.client.records.AccessOutcome;
import muniment.client.records.Actor;
import muniment.client.records.AuthenticationMethod;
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
import muniment.client.records.Side;
import muniment.client.records.Visibility;
import muniment.junit.DevLedger;
import muniment.junit.MunimentExtension;
import muniment.v1.RecordOuterClass;
import muniment.v1.VerdictOuterClass.Kind;
import muniment.verifier.AnswerFile;
import muniment.verifier.AnswerVerifier;
import muniment.verifier.Flag;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.Leaf;
import muniment.verifier.Outcome;
import muniment.verifier.Receipt;
import muniment.verifier.ReceiptVerifier;
import muniment.verifier.Step;
import muniment.verifier.Suite;
import muniment.verifier.TrustFile;

/**
 * A program written against the Java libraries of 023e893e. Never edit it: it must build and pass
 * with all later ones.
 *
 * <p>{@code Client DIR RECORDS} calls the ledger of this release's fixture, which is unpacked in DIR
 * and has that many records.
 */
public final class Client {
  private static final String PROVIDER = "bureau:hefei";
  private static final String CONSUMER = "bureau:bozhou";
  private static final String DATA_SET = "dataset:java";
  private static final byte[] TAG = "0123456789abcdef0123456789abcdef".getBytes();
  private static final Duration DEADLINE = Duration.ofSeconds(90);
  private static final Actor ACTOR =
      Actor.builder().system("system:compat").tag(TAG).terminal("desk-1")
          .authentication(AuthenticationMethod.TOKEN).assuranceLevel(2).build();

  // What only a fault or a test would reach must still compile.
  static final List<Class<? extends MunimentException>> FAULTS =
      List.of(
          CertificateRefusedException.class, SequenceConflictException.class,
          UnavailableException.class, VerificationException.class, WriterStoppedException.class);
  static final Function<String, MunimentClient> IN_TESTS =
      bureau -> MunimentExtension.create(Suite.SHA256).client(bureau);
  static final Function<String, ClientBuilder> BUILT_IN_TESTS =
      bureau -> MunimentExtension.create().builder(bureau);

  private Client() {}

  public static void main(String[] args) throws Exception {
    Path dir = Path.of(args[0]);
    TrustFile trust = TrustFile.read(dir.resolve("ledger/trust.json"));
    verifyStored(dir, trust);
    ClientBuilder builder = MunimentClient.builder().context(dir.resolve("ledger/moved.toml"), "hefei");
    try (MunimentClient client = builder.deadline(DEADLINE).build()) {
      require(client.list(Query.all()).count() == Long.parseLong(args[1]), "the old records");
      long grant = decide(client);
      Submitted written = write(client, trust, grant);
      read(client.withDeadline(DEADLINE), written);
      query(client, trust, grant, dir.resolve("java.answer"));
      refusals(client);
    }
    signItself(dir, trust);
    try (DevLedger ledger = DevLedger.start(Suite.SM3);
        MunimentClient own = MunimentClient.builder().context(ledger.contextsFile(), "hefei").build()) {
      require(own.trustFile().suite() == Suite.SM3, "a ledger for tests has its suite");
      require(submit(own.withDeadline(DEADLINE), record(access("java"))).isProven(), "and takes records");
    }
  }

  private static void require(boolean condition, String what) {
    if (!condition) {
      throw new AssertionError("expected: " + what);
    }
  }

  private static <T extends MunimentException> T failure(Class<T> type, Runnable call) {
    try {
      call.run();
    } catch (MunimentException e) {
      return type.cast(e);
    }
    throw new AssertionError("expected: " + type);
  }

  private static Submitted submit(MunimentClient client, LedgerRecord record) {
    try {
      return client.submit(record);
    } catch (OutcomeUnknownException e) {
      return client.resume(e).get(0);
    } catch (ReceiptUnavailableException e) {
      throw new AssertionError("no receipt for leaf " + e.leaf(), e);
    }
  }

  private static void verifyStored(Path dir, TrustFile trust) throws Exception {
    Receipt receipt = ReceiptVerifier.of(trust).verify(Files.readAllBytes(dir.resolve("last.receipt")));
    Leaf leaf = receipt.leaf();
    require(leaf.submitter() == 1 && leaf.verdict().has(Flag.A01), "the stored receipt");
    require(leaf.rulesVersion() == 2 && receipt.checkpoint().epoch() == 3, "its rules and epoch");
    require(leaf.message().orElseThrow().getAccessExecuted().getExchange().equals("outbox"), "its record");
    require(Duration.between(leaf.occurredAt(), receipt.existedNoLaterThan()).toMinutes() == 0, "its time");
    TrustFile updated = TrustFile.parse(Files.readAllBytes(dir.resolve("updated.json")));
    require(updated.ledgerId().equals(trust.ledgerId()), "the updated trust file");
    updated.verify(receipt.checkpoint());

    List<Leaf> leaves = new ArrayList<>();
    AnswerVerifier answer = AnswerFile.verify(trust, dir.resolve("hefei.answer"), leaves::add);
    require(leaves.get(leaves.size() - 1).recordDigest().equals(leaf.recordDigest()), "the stored answer");
    require(answer.signers().size() >= 3 && answer.question().getSubmitters(0) == 1, "its signers");
    try {
      ReceiptVerifier.caching(trust).verify("no receipt".getBytes());
      require(false, "a malformed receipt fails");
    } catch (InvalidEvidenceException e) {
      require(e.outcome() == Outcome.MALFORMED && e.step() == Step.FORMAT, "a malformed receipt");
    }
  }

  /** Publishes a data set, issues a licence, and returns the leaf of a grant. */
  private static long decide(MunimentClient client) {
    Instant now = Instant.now();
    Interval valid = Interval.between(now.minusSeconds(3600), now.plus(Duration.ofDays(365)));
    List<Body> bodies =
        List.of(
            CataloguePublished.builder().dataSet(DATA_SET).provider(PROVIDER).title("Lawyers")
                .items(List.of(new DataItem("status", "Status", 2))).shareClass(ShareClass.CONDITIONAL)
                .condition("for checks").modes(List.of(SharingMode.INTERFACE, SharingMode.FILE))
                .personalData(true).version(1).build(),
            LicenceIssued.builder().licence("licence:java").type("business").issuer(PROVIDER)
                .holderTag(TAG).valid(valid).digest(TAG).consentRequired(true).build(),
            AuthorisationGranted.builder().grantor(PROVIDER).grantee(CONSUMER).processor("org:processor")
                .dataSets(List.of(DATA_SET)).items(List.of("status")).purposes(List.of("check"))
                .legalBasis("agreement").valid(valid).quotaRows(100).onwardAllowed(true)
                .documentDigest(TAG).build());
    return client.submitBatch(bodies.stream().map(LedgerRecord::of).toList()).get(2).leaf();
  }

  private static AccessExecuted.Builder access(String exchange) {
    return AccessExecuted.builder().side(Side.PROVIDER).exchange(exchange).provider(PROVIDER)
        .consumer(CONSUMER).dataSet(DATA_SET).items(List.of("status")).purpose("check").matter("permit")
        .caseTag(TAG).outcome(AccessOutcome.SUCCEEDED).rows(1).subjects(1).subjectTags(List.of(TAG))
        .requestDigest(TAG).responseDigest(TAG).requestBytes(10).responseBytes(20);
  }

  private static LedgerRecord record(AccessExecuted.Builder access) {
    return LedgerRecord.builder(access.build()).actor(ACTOR).build();
  }

  /** Appends every other native kind, and returns the result of an access. */
  private static Submitted write(MunimentClient client, TrustFile trust, long grant) throws Exception {
    List<Flag> flags = client.checkAccess(record(access("java"))).verdict().flags();
    require(flags.equals(List.of(Flag.A01)), "an access without a grant is flagged");
    Submitted written = client.submitAsync(record(access("java").authorisation(grant))).get();
    require(written.isProven() && written.verdict().isClean() && !written.duplicate(), "a clean access");
    byte[] receipt = written.receipt().orElseThrow().toByteArray();
    require(ReceiptVerifier.of(trust).verify(receipt).leaf().index() == written.leaf(), "its receipt");

    Instant now = Instant.now().truncatedTo(ChronoUnit.MILLIS);
    RecordOuterClass.Leaf target = RecordOuterClass.Leaf.newBuilder().setIndex(grant).build();
    List<Body> bodies =
        List.of(
            DataDelivered.builder().exchange("java-file").authorisation(grant).provider(PROVIDER)
                .consumer(CONSUMER).dataSet(DATA_SET).fileReference("lawyers.csv")
                .period(Interval.startingAt(now)).rows(2).bytes(64).digest(TAG).build(),
            DeliveryAcknowledged.builder().exchange("java-file").provider(PROVIDER).consumer(CONSUMER)
                .rows(2).bytes(64).digest(TAG).build(),
            LicenceUsed.builder().licence("licence:java").issuer(PROVIDER).relying(CONSUMER)
                .holderTag(TAG).matter("permit").mode(LicenceUse.CHECKED).consentDigest(TAG).build(),
            new LicenceRevoked("licence:java", PROVIDER, now, "ended"),
            new AuthorisationSuspended(grant, now, "review"),
            new AuthorisationResumed(grant, now.plusSeconds(1), "reviewed"),
            new AuthorisationRevoked(grant, now.plusSeconds(60), "ended"),
            new CatalogueWithdrawn(DATA_SET, "replaced"),
            new GeneratedBody(RecordOuterClass.Annotated.newBuilder().setTarget(target).setNote("seen").build()));
    List<LedgerRecord> outbox = new ArrayList<>();
    for (Body body : bodies) {
      outbox.add(
          LedgerRecord.builder(body).actor(ACTOR).occurredAt(now).region("gbt2260:340100")
              .references(List.of(grant)).stream("java-outbox", outbox.size()).build());
    }
    List<CompletableFuture<Submitted>> first;
    try (RecordWriter writer = client.writer(Confirmation.COMMIT)) {
      first = outbox.stream().map(writer::submit).toList();
    }
    require(!first.get(0).get().isProven(), "the outbox is committed");
    List<Submitted> again = client.submitBatchAsync(outbox, Confirmation.RECEIPT).get();
    for (int row = 0; row < outbox.size(); row++) {
      boolean same = again.get(row).duplicate() && again.get(row).leaf() == first.get(row).get().leaf();
      require(same, "a resent row is not written twice");
    }
    return written;
  }

  private static void read(MunimentClient client, Submitted written) throws Exception {
    Entry entry = client.get(written.leaf());
    require(entry.isProven() && entry.leaf().kind() == Kind.KIND_ACCESS_EXECUTED, "the access is read");
    require(entry.leaf().acceptedAt().equals(written.acceptedAt()), "with its time");
    LedgerRecord record = entry.record().orElseThrow();
    require(record.body() instanceof AccessExecuted body && body.exchange().equals("java"), "its body");
    require(record.actor().orElseThrow().equals(ACTOR) && record.stream().isEmpty(), "and its envelope");
    require(LedgerRecord.fromMessage(record.toMessage()).equals(record), "it converts to a message");
    require(!client.getAsync(0).get().leaf().isWithheld(), "an old record is read");
    require(client.receipt(0).leaf().kind() == Kind.KIND_CATALOGUE_PUBLISHED, "it has a receipt");

    Query flagged =
        Query.all().untilLeaf(written.leaf()).submitter(2).kinds(Kind.KIND_ACCESS_EXECUTED)
            .flaggedWithAny(Flag.A01).acceptedFrom(Instant.ofEpochMilli(1)).acceptedBefore(written.acceptedAt());
    require(client.list(flagged).count() == 601, "a list is filtered");
    try (Watch watch = client.watch(Query.all().fromLeaf(written.leaf()))) {
      require(watch.poll(DEADLINE).orElseThrow().leaf().index() == written.leaf(), "the watch starts there");
      require(watch.nextLeaf() > written.leaf(), "and says where to resume");
    }
  }

  private static void query(MunimentClient client, TrustFile trust, long grant, Path file) throws Exception {
    Question question =
        Question.all().providers(PROVIDER).consumers(CONSUMER).dataSets(DATA_SET).authorisations(grant)
            .exchanges("java", "java-file").submitters(1)
            .kinds(Kind.KIND_ACCESS_EXECUTED, Kind.KIND_DATA_DELIVERED)
            .occurred(Interval.startingAt(Instant.ofEpochMilli(1)));
    Answer answer = client.query(question.pageSize(1));
    require(answer.stream().count() == 2 && answer.isComplete(), "the query has both matches");
    require(answer.signers().size() >= 3 && answer.checkpoint().size() > grant, "a quorum signed");
    client.query(question).save(file);
    List<Leaf> saved = new ArrayList<>();
    AnswerFile.verify(trust, file, saved::add);
    require(saved.size() == 2, "the saved answer verifies");
    require(client.query(question.unproven()).nextPage().orElseThrow().size() == 2, "an unproven query");
  }

  private static void refusals(MunimentClient client) {
    RefusedException missing = failure(RefusedException.class, () -> client.get(1_000_000));
    require(missing.reason() == Reason.NOT_FOUND && missing.violations().isEmpty(), "a missing leaf");
    Runnable others = () -> client.query(Question.all().providers("org:other")).nextPage();
    require(failure(RefusedException.class, others).reason() == Reason.NOT_PERMITTED, "a question about others");
    List<LedgerRecord> batch =
        List.of(record(access("java-batch")), LedgerRecord.of(new AuthorisationRevoked(0, Instant.now(), "no grant")));
    PartialBatchException part = failure(PartialBatchException.class, () -> client.submitBatch(batch));
    require(part.written().containsKey(0) && part.failed().containsKey(1), "a batch is written in part");
    failure(ConfigurationException.class, () -> MunimentClient.builder().endpoints(List.of()).build());
  }

  /** Writes for Wuhu through Hefei's member, with the key that the release bound. */
  private static void signItself(Path dir, TrustFile trust) throws Exception {
    Path ledger = dir.resolve("ledger");
    String contexts = Files.readString(ledger.resolve("moved.toml"));
    String hefei = contexts.replaceAll("(?s).*?\\[contexts\\.hefei].*?(127\\.0\\.0\\.1:\\d+).*", "$1");
    try (MunimentClient client =
        MunimentClient.builder().endpoints(List.of(hefei))
            .identity(ledger.resolve("wuhu/client.pem"), ledger.resolve("wuhu/client.key"))
            .authority("hefei.dev.anhui.example", ledger.resolve("hefei/ca.pem")).trustFile(trust).bureau(3)
            .stateDirectory(dir.resolve("state/java")).admissionKey(ledger.resolve("wuhu/admission.key"))
            .streamKey(TAG).deadline(DEADLINE).build()) {
      LedgerRecord record =
          LedgerRecord.builder(access("java-signed").build()).actor(Actor.ofSystem("system:compat"))
              .confidential(Visibility.HIDDEN, 1).historic(true).build();
      require(submit(client, record).receipt().orElseThrow().isSignedByClient(), "the client signs");
    }
  }
}
