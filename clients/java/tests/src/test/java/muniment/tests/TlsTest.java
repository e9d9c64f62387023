package muniment.tests;

import static muniment.tests.Support.PATIENCE;
import static muniment.tests.Support.access;
import static muniment.tests.Support.assertMentions;
import static muniment.tests.Support.await;
import static muniment.tests.Support.failureOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import muniment.client.CertificateRefusedException;
import muniment.client.ClientBuilder;
import muniment.client.ConfigurationException;
import muniment.client.MunimentClient;
import muniment.client.Query;
import muniment.client.RefusedException;
import muniment.client.UnavailableException;
import muniment.verifier.TrustFile;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.sec.ECPrivateKey;
import org.bouncycastle.util.io.pem.PemObject;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which certificates the client presents, and which it accepts. */
final class TlsTest {
  private static final Duration DAY = Duration.ofDays(1);

  @TempDir static Path directory;
  private static Ledger ledger;
  private static Mint hefei;

  /** A CA of the same name with another key. */
  private static Mint stranger;

  @BeforeAll
  static void start() throws Exception {
    ledger = Ledger.ofOne(directory.resolve("ledger"));
    hefei = Mint.of(ledger.file("hefei"));
    stranger = Mint.of(new Ledger(directory.resolve("other"), 1).file("hefei"));
  }

  @AfterAll
  static void stop() {
    ledger.close();
  }

  @ParameterizedTest
  @CsvSource({
    "EC, PRIVATE KEY",
    "EC, EC PRIVATE KEY",
    "RSA, PRIVATE KEY",
    "RSA, RSA PRIVATE KEY",
    "Ed25519, PRIVATE KEY"
  })
  void everyUsualKeyFormatWorks(String algorithm, String label) throws Exception {
    Mint.Issued issued = hefei.issue(directory, "client/test", algorithm, DAY);
    PrivateKeyInfo key = PrivateKeyInfo.getInstance(Mint.key(issued.key()).getEncoded());
    if (label.startsWith("EC")) {
      BigInteger secret = ECPrivateKey.getInstance(key.parsePrivateKey()).getKey();
      byte[] sec1 =
          new ECPrivateKey(256, secret, key.getPrivateKeyAlgorithm().getParameters()).getEncoded();
      Mint.write(issued.key(), new PemObject(label, sec1));
    } else if (label.startsWith("RSA")) {
      Mint.write(
          issued.key(), new PemObject(label, key.parsePrivateKey().toASN1Primitive().getEncoded()));
    }
    try (MunimentClient client = with(issued).build()) {
      assertTrue(client.submit(access()).isProven());
    }
  }

  @Test
  void aDepartmentsCertificateIsHeldToItsScope() throws Exception {
    Mint.Issued issued = hefei.issue(directory, "client/health/acts-for/org_3Ahealth", "EC", DAY);

    try (MunimentClient client = with(issued).build()) {
      assertTrue(client.get(0).isProven());

      RefusedException refusal =
          assertThrows(RefusedException.class, () -> client.submit(access()));
      assertMentions("acts only for org:health", refusal);
    }
  }

  @Test
  void aKeyStoreWorks() throws Exception {
    char[] password = "secret".toCharArray();
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    Certificate[] chain = {Mint.certificate(ledger.file("hefei/client.pem"))};
    store.setKeyEntry("client", Mint.key(ledger.file("hefei/client.key")), password, chain);
    store.setCertificateEntry("ca", hefei.ca());
    try (MunimentClient client =
        MunimentClient.builder()
            .endpoints(List.of(ledger.address("hefei")))
            .identity(store, "client", password)
            .authority("hefei.dev.anhui.example", store, "ca")
            .trustFile(ledger.file("trust.json"))
            .bureau(1)
            .deadline(PATIENCE)
            .build()) {
      assertTrue(client.submit(access()).isProven());
    }
  }

  @Test
  void aRefusedCertificateEndsEveryKindOfCallBeforeItsDeadline() throws Exception {
    for (Mint.Issued refused :
        List.of(
            stranger.issue(directory, "client/test", "EC", DAY),
            hefei.issue(directory, "client/test", "EC", DAY.negated()))) {
      // The test's own time limit is far below this deadline.
      try (MunimentClient client = with(refused).deadline(DAY).build()) {
        assertThrows(CertificateRefusedException.class, () -> client.submit(access()));
        assertThrows(CertificateRefusedException.class, () -> client.get(0));
        assertThrows(CertificateRefusedException.class, () -> client.watch(Query.all()).poll(DAY));
        assertInstanceOf(
            CertificateRefusedException.class, failureOf(client.writer().submit(access())));
      }
    }
  }

  @Test
  void aRenewedCertificateIsUsedWithoutARestart() throws Exception {
    Mint.Issued files = hefei.issue(directory, "client/test", "EC", DAY.negated());
    try (Relay relay = new Relay(ledger.address("hefei"));
        MunimentClient client = with(files).endpoints(List.of(relay.address())).build()) {
      assertThrows(CertificateRefusedException.class, () -> client.submit(access()));
      Mint.Issued renewed = hefei.issue(directory, "client/test", "EC", DAY);
      Files.copy(renewed.certificate(), files.certificate(), StandardCopyOption.REPLACE_EXISTING);
      Files.copy(renewed.key(), files.key(), StandardCopyOption.REPLACE_EXISTING);
      assertTrue(client.submit(access()).isProven());

      // Half a rotation: the next certificate is there, but its key is not.
      Mint.Issued next = hefei.issue(directory, "client/test", "EC", DAY);
      Files.copy(next.certificate(), files.certificate(), StandardCopyOption.REPLACE_EXISTING);
      int connections = relay.connections.get();
      relay.cut();
      assertTrue(client.submit(access()).isProven());
      assertTrue(relay.connections.get() > connections);
      assertMentions(
          "does not match", assertThrows(ConfigurationException.class, () -> with(files).build()));
    }
  }

  @Test
  void credentialsFromMemoryAreRenewedAndOutlastAFailingSource() throws Exception {
    AtomicReference<Supplier<String>> identity = new AtomicReference<>(pem(DAY.negated()));
    String ca = "\ufeff" + Files.readString(ledger.file("hefei/ca.pem")).indent(2);
    try (Relay relay = new Relay(ledger.address("hefei"));
        MunimentClient client =
            MunimentClient.builder()
                .endpoints(List.of(relay.address()))
                .identityPem(() -> identity.get().get())
                .authorityPem("hefei.dev.anhui.example", () -> ca)
                .trustFile(TrustFile.parse(Files.readAllBytes(ledger.file("trust.json"))))
                .bureau(1)
                .deadline(PATIENCE)
                .build()) {
      assertThrows(CertificateRefusedException.class, () -> client.submit(access()));
      identity.set(pem(DAY));
      assertTrue(client.submit(access()).isProven());

      identity.set(
          () -> {
            throw new IllegalStateException("the vault is sealed");
          });
      relay.cut();
      assertTrue(client.submit(access()).isProven());
    }
    ClientBuilder keyless = ledger.client("hefei").identityPem(() -> ca);
    assertMentions(
        "identityPem: no private key", assertThrows(ConfigurationException.class, keyless::build));
  }

  private static Supplier<String> pem(Duration validity) throws Exception {
    Mint.Issued issued = hefei.issue(directory, "client/test", "EC", validity);
    String text = Files.readString(issued.certificate()) + Files.readString(issued.key());
    return () -> text;
  }

  @Test
  void onlyANodeUnderItsOwnBureausCaIsAccepted() throws Exception {
    assertRejected(hefei.issue(directory, "client/test", "EC", DAY), "has the role client");
    assertRejected(
        stranger.issue(directory, "node/hefei", "EC", DAY), "not valid under the CA of hefei");
    // This certificate has no host name at all.
    Mint.Issued node = hefei.issue(directory, "node/second", "EC", DAY);
    try (Proxy proxy = new Proxy(ledger, node.certificate(), node.key());
        MunimentClient client = ledger.client("hefei").endpoints(proxy.endpoints()).build()) {
      assertTrue(client.submit(access()).isProven());
    }
  }

  private static void assertRejected(Mint.Issued server, String reason) throws Exception {
    try (Proxy proxy = new Proxy(ledger, server.certificate(), server.key());
        MunimentClient client =
            ledger
                .client("hefei")
                .endpoints(proxy.endpoints())
                .authority("stranger.example", directory.resolve("other/hefei/ca.pem"))
                .deadline(Duration.ofSeconds(2))
                .build()) {
      await(
          reason,
          () ->
              assertThrows(UnavailableException.class, () -> client.submit(access()))
                  .getMessage()
                  .contains(reason));
      assertEquals(0, proxy.calls("SubmitEach"));
    }
  }

  private static ClientBuilder with(Mint.Issued issued) {
    return ledger.client("hefei").identity(issued.certificate(), issued.key());
  }
}
