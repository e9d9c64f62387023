package example;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import muniment.client.MunimentClient;
import muniment.client.Permit;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.AuthorisationGranted;
import muniment.client.records.CataloguePublished;
import muniment.client.records.DataItem;
import muniment.client.records.Interval;
import muniment.client.records.LedgerRecord;
import muniment.client.records.ShareClass;
import muniment.client.records.Side;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.Leaf;
import muniment.verifier.Receipt;
import muniment.verifier.ReceiptVerifier;
import muniment.verifier.TrustFile;

/**
 * Hefei publishes a data set and grants it to Bozhou. It records Bozhou's access before it serves
 * the data, and proves it.
 */
public final class ShareData {
  private static final String HEFEI = "bureau:hefei";
  private static final String BOZHOU = "bureau:bozhou";

  private ShareData() {}

  /** Takes the path of the {@code contexts.toml} that {@code munimentd dev} wrote. */
  public static void main(String[] args) throws IOException, InvalidEvidenceException {
    if (args.length != 1 || args[0].isEmpty()) {
      System.err.println("usage: ShareData CONTEXTS_FILE");
      System.exit(2);
    }
    Path contexts = Path.of(args[0]);
    // A data set is published once, so each run uses a new one.
    String dataSet = "dataset:lawyers-" + Long.toString(System.currentTimeMillis(), 36);

    byte[] receiptFile;
    try (MunimentClient hefei = MunimentClient.builder().context(contexts, "hefei").build()) {
      publish(hefei, dataSet);
      grant(hefei, dataSet);
      receiptFile = serve(hefei, dataSet).toByteArray();
    }

    // An auditor needs only the receipt and the trust file.
    TrustFile trust = TrustFile.read(contexts.resolveSibling("trust.json"));
    Leaf leaf = ReceiptVerifier.of(trust).verify(receiptFile).leaf();
    System.out.println(
        "receipt verified offline: leaf "
            + leaf.index()
            + " of "
            + trust.origin()
            + ", "
            + leaf.verdict());
  }

  private static void publish(MunimentClient hefei, String dataSet) {
    CataloguePublished entry =
        CataloguePublished.builder()
            .dataSet(dataSet)
            .provider(HEFEI)
            .title("Register of lawyers")
            .items(
                List.of(
                    new DataItem("status", "Licence status", 2),
                    new DataItem("firm", "Law firm", 1)))
            .shareClass(ShareClass.CONDITIONAL)
            .condition("For licence checks only")
            .build();
    System.out.println(
        "published " + dataSet + " as leaf " + hefei.submit(LedgerRecord.of(entry)).leaf());
  }

  private static void grant(MunimentClient hefei, String dataSet) {
    Instant now = Instant.now();
    AuthorisationGranted grant =
        AuthorisationGranted.builder()
            .grantor(HEFEI)
            .grantee(BOZHOU)
            .dataSets(List.of(dataSet))
            .purposes(List.of("licence-check"))
            .valid(Interval.between(now, now.plus(Duration.ofDays(365))))
            .build();
    long leaf = hefei.submit(LedgerRecord.of(grant)).leaf();
    System.out.println("granted to " + BOZHOU + " as leaf " + leaf);
  }

  private static Receipt serve(MunimentClient hefei, String dataSet) {
    AccessExecuted access =
        AccessExecuted.builder()
            .side(Side.PROVIDER)
            .exchange(UUID.randomUUID().toString())
            .provider(HEFEI)
            .consumer(BOZHOU)
            .dataSet(dataSet)
            .items(List.of("status", "firm"))
            .purpose("licence-check")
            .rows(1)
            .build();
    LedgerRecord planned =
        LedgerRecord.builder(access).actor(Actor.ofSystem("system:exchange-gateway")).build();

    // This throws a DeniedException if no grant allows the access.
    Permit permit = hefei.permit(planned);
    System.out.println("recorded the access as leaf " + permit.submitted().leaf());

    // Serve the data here. If that fails before any has left, call permit.notServed(reason).
    return permit.submitted().receipt().orElseThrow();
  }
}
