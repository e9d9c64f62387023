import com.zaxxer.hikari.HikariDataSource;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import muniment.client.CheckedAccess;
import muniment.client.ClientBuilder;
import muniment.client.Confirmation;
import muniment.client.DeniedException;
import muniment.client.FakeClient;
import muniment.client.FoundAuthorisation;
import muniment.client.LedgerClient;
import muniment.client.LicenceCheck;
import muniment.client.LicenceStatus;
import muniment.client.MunimentClient;
import muniment.client.OutboxDialect;
import muniment.client.OutboxRelay;
import muniment.client.Permit;
import muniment.client.Reason;
import muniment.client.RefusedException;
import muniment.client.Submitted;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.AuthorisationGranted;
import muniment.client.records.Interval;
import muniment.client.records.LedgerRecord;
import muniment.client.records.LicenceUse;
import muniment.client.records.LicenceUsed;
import muniment.client.records.Side;
import muniment.verifier.Flag;
import muniment.verifier.Leaf;
import muniment.verifier.ReceiptVerifier;
import muniment.verifier.TrustFile;

/**
 * A program written against the Java libraries of 6a6bd52b. Never edit it: it must build and pass
 * with all later ones. It uses what that release and the one before added.
 *
 * <p>{@code Client DIR RECORDS POSTGRESQL MYSQL} calls the ledger of this release's fixture, which
 * is unpacked in DIR and has that many records. It adds a row to the stored outbox at each of the
 * two JDBC URLs, and relays all rows.
 */
public final class Client {
  private static final Duration DEADLINE = Duration.ofSeconds(90);

  private Client() {}

  public static void main(String[] args) throws Exception {
    Path dir = Path.of(args[0]);
    TrustFile trust = TrustFile.read(dir.resolve("updated.json"));
    require(trust.fileEpoch() > 0, "the trust file has the handovers");

    Leaf last = ReceiptVerifier.of(trust).verify(Files.readAllBytes(dir.resolve("short.receipt"))).leaf();
    require(last.index() < Long.parseLong(args[1]) && last.rulesVersion() == 6, "the stored short receipt");

    try (MunimentClient client = hefei(dir).shortReceipts(true).build()) {
      long grant = serve(client);
      refuse(client);
      checkLicences(client);
      permit(client);
      deny(client);
      grantOnCondition(client, grant);
      useFake(grant);

      relay(client, "postgresql", OutboxDialect.POSTGRESQL, args[2], dir);
      relay(client, "mysql", OutboxDialect.MYSQL, args[3], dir);
    }
  }

  private static void require(boolean condition, String what) {
    if (!condition) {
      throw new AssertionError("expected: " + what);
    }
  }

  private static ClientBuilder hefei(Path dir) {
    return MunimentClient.builder().context(dir.resolve("ledger/moved.toml"), "hefei").deadline(DEADLINE);
  }

  private static AccessExecuted.Builder access(String exchange, String dataSet) {
    return AccessExecuted.builder().side(Side.PROVIDER).exchange(exchange).provider("bureau:hefei")
        .consumer("bureau:bozhou").dataSet(dataSet).items(List.of("date")).rows(1);
  }

  private static LedgerRecord planned(AccessExecuted.Builder access) {
    return LedgerRecord.builder(access.build()).actor(Actor.ofSystem("system:java")).build();
  }

  /** Finds the grant, checks and records, and returns the grant's leaf. */
  private static long serve(LedgerClient ledger) {
    LedgerRecord planned = planned(access("java", "dataset:births").purpose("benefits"));
    FoundAuthorisation found = ledger.findAuthorisation(planned);
    require(found.isCovered() && found.unconfirmed().isEmpty(), "the approval is found");
    require(ledger.findAuthorisationAsync(planned).join().closest().equals(found.closest()), "also later");

    CheckedAccess checked = ledger.checkAndDate(found.record());
    require(checked.isAllowed() && !checked.isPurposeMissing(), "it covers the access");
    require(ledger.checkAndDateAsync(found.record()).join().verdict().isClean(), "the same verdict later");

    LedgerRecord served = checked.record().toBuilder().body(found.record().body()).build();
    require(ledger.submit(served).verdict().isClean(), "the dated record gets no flag");
    return found.closest().orElseThrow();
  }

  private static void refuse(LedgerClient ledger) {
    FoundAuthorisation other =
        ledger.findAuthorisation(planned(access("java-other", "dataset:births").purpose("marketing")));
    require(!other.isCovered() && other.verdict().has(Flag.A08), "the closest grant is found");

    LedgerRecord unstated = ledger.findAuthorisation(planned(access("java-unstated", "dataset:births"))).record();
    require(ledger.checkAndDate(unstated).isPurposeMissing(), "a missing purpose is noticed");
  }

  private static LedgerRecord licenceUse(String number) {
    LicenceUsed use =
        LicenceUsed.builder().licence("licence:" + number).issuer("bureau:hefei").relying("bureau:hefei")
            .mode(LicenceUse.SHOWN).build();
    return LedgerRecord.builder(use).actor(Actor.ofSystem("system:java")).build();
  }

  private static void checkLicences(LedgerClient ledger) {
    LicenceCheck valid = ledger.checkAndRecordLicence(licenceUse("joint"));
    require(valid.isAllowed() && valid.judgedAt().isAfter(Instant.EPOCH), "a valid licence is allowed");
    require(valid.submitted().flatMap(Submitted::receipt).orElseThrow().toByteArray().length > 0, "a receipt");

    LicenceCheck guarded = ledger.checkAndRecordLicenceAsync(licenceUse("guarded")).join();
    require(guarded.isConsentMissing() && guarded.submitted().isEmpty(), "nothing is recorded without consent");

    Map<String, LicenceStatus> statuses =
        Map.of("suspended", LicenceStatus.SUSPENDED, "closed", LicenceStatus.REVOKED, "forged", LicenceStatus.UNKNOWN);
    statuses.forEach(
        (number, status) -> {
          LicenceCheck checked = ledger.checkLicence(licenceUse(number));
          require(checked.status() == status && !checked.isAllowed(), "the status " + status);
          require(checked.record().isPresent() && checked.submitted().isEmpty(), "it is dated, but not written");
        });
  }

  private static void permit(LedgerClient ledger) {
    Permit permit = ledger.permit(planned(access("java-permitted", "dataset:births").purpose("benefits")));
    require(permit.submitted().verdict().isClean() && permit.submitted().receipt().isPresent(), "a permit");
    require(permit.notServed("nothing was sent").leaf() > permit.submitted().leaf(), "it is corrected");

    Permit use = ledger.permitAsync(licenceUse("joint"), Confirmation.COMMIT).join();
    require(use.record().body() instanceof LicenceUsed, "a valid licence's use is permitted");
  }

  private static DeniedException denial(LedgerClient ledger, LedgerRecord planned) {
    try {
      ledger.permit(planned);
    } catch (DeniedException denial) {
      return denial;
    }
    throw new AssertionError("expected: a denial of " + planned);
  }

  private static void deny(LedgerClient ledger) {
    DeniedException other = denial(ledger, planned(access("java-denied", "dataset:births").purpose("marketing")));
    require(other.verdict().has(Flag.A08) && other.attempt().isPresent(), "the attempt is recorded");

    DeniedException closed = denial(ledger, licenceUse("closed"));
    require(closed.licenceStatus().orElseThrow() == LicenceStatus.REVOKED, "the denial has the status");
    require(denial(ledger, licenceUse("guarded")).isConsentMissing(), "missing consent is denied");
  }

  /** Gives a grant to the grantee of the stored approval, which is at that leaf. */
  private static void grantOnCondition(LedgerClient ledger, long approval) {
    AuthorisationGranted terms =
        AuthorisationGranted.builder().grantor("bureau:hefei").grantee("bureau:bozhou")
            .dataSets(List.of("dataset:marriages")).valid(Interval.startingAt(Instant.now())).build();
    LedgerRecord grant = LedgerRecord.builder(terms).actor(Actor.ofSystem("system:java")).build();

    try {
      ledger.submitIfUnchangedSince(approval, grant);
      throw new AssertionError("expected: the stored grants count as changes");
    } catch (RefusedException refusal) {
      require(refusal.reason() == Reason.CONDITION_FAILED, "the condition fails");
    }

    long size = ledger.treeSize();
    require(ledger.submitIfUnchangedSince(size, grant).leaf() >= size, "nothing has changed since");
  }

  private static void useFake(long grant) {
    try (FakeClient fake = new FakeClient()) {
      fake.authorisationWith(record -> OptionalLong.of(grant));
      require(serve(fake) == grant, "the fake finds the chosen grant");

      fake.licenceStatusWith(use -> LicenceStatus.VALID);
      require(fake.checkLicenceAsync(licenceUse("any")).join().isAllowed(), "it gives the chosen status");
      permit(fake);
    }
  }

  /** Adds a record that a check has dated, and sends all rows as a batch application does. */
  private static void relay(LedgerClient ledger, String name, OutboxDialect dialect, String url, Path dir)
      throws Exception {
    CheckedAccess checked = ledger.checkAndDate(planned(access(name + "-added", "dataset:outbox-" + name)));

    try (HikariDataSource database = new HikariDataSource()) {
      database.setJdbcUrl(url);
      try (Connection connection = database.getConnection()) {
        connection.setAutoCommit(false);
        dialect.add(connection, checked.record());
        connection.commit();
      }

      try (OutboxRelay relay = OutboxRelay.startDaemon(database, hefei(dir), dialect)) {
        Instant end = Instant.now().plus(DEADLINE);
        while (relay.backlog().waiting() > 0) {
          require(Instant.now().isBefore(end), "the relay sends the rows");
          Thread.sleep(20);
        }
      }
    }
  }
}
