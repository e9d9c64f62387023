import com.zaxxer.hikari.HikariDataSource;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import javax.sql.DataSource;
import muniment.client.CertificateRefusedException;
import muniment.client.ClientBuilder;
import muniment.client.ConfigurationException;
import muniment.client.Confirmation;
import muniment.client.FakeClient;
import muniment.client.LedgerClient;
import muniment.client.MunimentClient;
import muniment.client.MunimentException;
import muniment.client.OutboxBacklog;
import muniment.client.OutboxDialect;
import muniment.client.OutboxListener;
import muniment.client.OutboxRelay;
import muniment.client.OutboxStatus;
import muniment.client.OutcomeUnknownException;
import muniment.client.PartialBatchException;
import muniment.client.Question;
import muniment.client.Reason;
import muniment.client.ReceiptUnavailableException;
import muniment.client.RefusedException;
import muniment.client.SequenceConflictException;
import muniment.client.UnavailableException;
import muniment.client.VerificationException;
import muniment.client.WriterStoppedException;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.LedgerRecord;
import muniment.client.records.Side;
import muniment.junit.DevLedger;
import muniment.verifier.Flag;
import muniment.verifier.Leaf;
import muniment.verifier.ReceiptVerifier;
import muniment.verifier.Suite;
import muniment.verifier.TrustFile;

/**
 * A program written against the Java libraries of 62ff261a. Never edit it: it must build and pass
 * with all later ones. It uses what that release added.
 *
 * <p>{@code Client DIR RECORDS POSTGRESQL MYSQL} calls the ledger of this release's fixture, which
 * is unpacked in DIR and has that many records. It adds a row to the stored outbox at each of the
 * two JDBC URLs, and relays all rows.
 */
public final class Client {
  private static final Duration DEADLINE = Duration.ofSeconds(90);

  /** Three stored rows wait, and this program adds one. */
  private static final int UNSENT = 4;

  /** This must still compile. */
  static final Callable<DevLedger> AUDITED = () -> DevLedger.startWithAuditor(Suite.SHA256);

  private Client() {}

  public static void main(String[] args) throws Exception {
    Path dir = Path.of(args[0]);
    TrustFile trust = TrustFile.read(dir.resolve("ledger/trust.json"));
    Leaf last = ReceiptVerifier.of(trust).verify(Files.readAllBytes(dir.resolve("last.receipt"))).leaf();
    require(last.index() < Long.parseLong(args[1]) && last.rulesVersion() == 4, "the stored receipt");

    access("java", "valid").validate();
    RefusedException refused = thrown(RefusedException.class, access("java", "11010519491231002X")::validate);
    require(refused.reason() == Reason.PERSONAL_DATA, "a resident number is refused");

    callLedger(dir);
    try (FakeClient fake = new FakeClient()) {
      fake.judgeWith(record -> last.judged().orElseThrow().flags());
      serve(fake);
    }
    failOnPurpose();

    relay("postgresql", OutboxDialect.POSTGRESQL, args[2], dir);
    relay("mysql", OutboxDialect.MYSQL, args[3], dir);
  }

  private static void require(boolean condition, String what) {
    if (!condition) {
      throw new AssertionError("expected: " + what);
    }
  }

  private static <T extends MunimentException> T thrown(Class<T> type, Runnable call) {
    try {
      call.run();
    } catch (MunimentException e) {
      return type.cast(e);
    }
    throw new AssertionError("expected: " + type);
  }

  private static ClientBuilder hefei(Path dir) {
    return MunimentClient.builder().context(dir.resolve("ledger/moved.toml"), "hefei").deadline(DEADLINE);
  }

  /** Returns a record whose system and data set are named after its source. */
  private static LedgerRecord access(String source, String name) {
    AccessExecuted access =
        AccessExecuted.builder().side(Side.PROVIDER).exchange(source + "-" + name).provider("bureau:hefei")
            .consumer("bureau:bozhou").dataSet("dataset:outbox-" + source).build();
    return LedgerRecord.builder(access).actor(Actor.ofSystem("system:" + source)).build();
  }

  private static void callLedger(Path dir) {
    AtomicInteger tasks = new AtomicInteger();
    UnaryOperator<Runnable> counter =
        task -> {
          tasks.incrementAndGet();
          return task;
        };

    try (MunimentClient client = hefei(dir).closeTimeout(DEADLINE).taskDecorator(counter).build()) {
      byte[][] tags = client.tagKeys(dir.resolve("replaced-keys")).tagsIn("cn-id:11010519491231002X", 2025);
      long found = client.query(Question.all().submitters(1).subjectTags(tags)).stream().count();
      require(tags.length == 2 && found == 2, "each of the year's two keys finds its stored record");
      serve(client);
    }
    require(tasks.get() > 0, "the decorator is called");
  }

  /** Makes a service's calls. */
  private static void serve(LedgerClient ledger) {
    LedgerRecord record = access("java", "single");
    require(ledger.checkAccess(record).verdict().has(Flag.A01), "the check's verdict");
    require(ledger.checkAccessAsync(record).join().verdict().has(Flag.A01), "the same verdict later");

    long leaf = ledger.withDeadline(DEADLINE).submit(record).leaf();
    require(ledger.get(leaf).leaf().index() == ledger.receipt(leaf).leaf().index(), "the record is read");
    ledger.getAsync(leaf).join();
    ledger.receiptAsync(leaf).join();

    require(ledger.submitAsync(access("java", "a")).join().leaf() > leaf, "an asynchronous write");
    require(ledger.submitBatch(List.of(access("java", "b")), Confirmation.COMMIT).size() == 1, "a batch");
    require(ledger.submitBatchAsync(List.of(access("java", "c"))).join().size() == 1, "another batch");
    ledger.writer().close();
  }

  private static void failOnPurpose() {
    FakeClient fake = new FakeClient();
    LedgerClient ledger = fake;
    Runnable write = () -> ledger.submit(access("java", "fake"));

    for (MunimentException failure : failures()) {
      fake.failNext(failure);
      require(thrown(MunimentException.class, write) == failure, "the chosen failure");
    }

    fake.loseNextResponse();
    require(ledger.resume(thrown(OutcomeUnknownException.class, write)).size() == 1, "a write is resumed");

    fake.withholdNextReceipt();
    thrown(ReceiptUnavailableException.class, write);
    require(fake.records().size() == 2, "the last two writes are appended once");
  }

  private static List<MunimentException> failures() {
    MunimentException cause = new UnavailableException("no member", null);
    return List.of(
        cause,
        new CertificateRefusedException("member", "expired", null),
        new ConfigurationException("no context"),
        new OutcomeUnknownException(cause),
        new PartialBatchException(new TreeMap<>(), new TreeMap<>(Map.of(0, cause))),
        new ReceiptUnavailableException(0, cause),
        new RefusedException(Reason.NOT_FOUND, "no grant"),
        new RefusedException(Reason.NOT_FOUND, "no grant", Map.of(), List.of()),
        new SequenceConflictException("stream", 0),
        new VerificationException("member", "a wrong proof"),
        new WriterStoppedException(cause));
  }

  private static void relay(String name, OutboxDialect dialect, String url, Path dir) throws Exception {
    require(dialect.schema().contains("muniment_outbox_rows"), "the library has the schema");
    Map<Long, Long> leaves = new ConcurrentHashMap<>();
    OutboxListener listener = leaves::put;

    try (HikariDataSource database = new HikariDataSource()) {
      database.setJdbcUrl(url);
      long added = add(database, dialect, access(name, "added"));

      try (OutboxRelay relay = OutboxRelay.start(database, hefei(dir), dialect, listener)) {
        Instant end = Instant.now().plus(DEADLINE);
        while (!isFinished(relay.status()) || !leaves.containsKey(added)) {
          require(Instant.now().isBefore(end), "the relay sends and reports the rows");
          Thread.sleep(20);
        }
      }

      try (OutboxRelay relay = OutboxRelay.start(database, hefei(dir), dialect)) {
        OutboxBacklog backlog = relay.backlog();
        require(backlog.waiting() == 0 && backlog.oldestAge().isZero(), "no row waits");
        require(backlog.setAside() == 1, "the stored row stays set aside");

        Instant since = Instant.now().minus(Duration.ofHours(1));
        require(relay.orphans(since, "system:" + name).isEmpty(), "a record with a row is no orphan");
        require(!relay.orphans(since, "system:java").isEmpty(), "a record without a row is one");
      }
    }
  }

  private static long add(DataSource database, OutboxDialect dialect, LedgerRecord record) throws Exception {
    try (Connection connection = database.getConnection()) {
      connection.setAutoCommit(false);
      long rowId = dialect.add(connection, record);
      connection.commit();
      return rowId;
    }
  }

  private static boolean isFinished(OutboxStatus status) {
    boolean hasSucceeded = status.error().isEmpty() && status.lastSuccess().isPresent();
    return hasSucceeded && status.sent() == UNSENT && status.setAside() == 0;
  }
}
