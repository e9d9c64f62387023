package muniment.tests;

import java.time.Instant;
import java.util.List;
import java.util.UUID;
import muniment.client.MunimentClient;
import muniment.client.records.AccessExecuted;
import muniment.client.records.AuthorisationGranted;
import muniment.client.records.AuthorisationRevoked;
import muniment.client.records.CataloguePublished;
import muniment.client.records.Interval;
import muniment.client.records.LedgerRecord;
import muniment.client.records.ShareClass;

/** Hefei's grant to Bozhou, for one purpose and a data set that no other test uses. */
record Grant(String dataSet, long leaf) {
  private static final String PURPOSE = "licence-check";

  /** Publishes a data set and grants it. A quota of 0 is none. */
  static Grant give(MunimentClient hefei, long quotaRows) {
    String dataSet = "dataset:" + UUID.randomUUID();
    var entry =
        CataloguePublished.builder()
            .dataSet(dataSet)
            .provider("bureau:hefei")
            .title("Lawyers")
            .shareClass(ShareClass.CONDITIONAL);
    hefei.submit(LedgerRecord.of(entry.build()));

    return give(hefei, dataSet, quotaRows);
  }

  static Grant give(MunimentClient hefei, String dataSet, long quotaRows) {
    var terms =
        AuthorisationGranted.builder()
            .grantor("bureau:hefei")
            .grantee("bureau:bozhou")
            .dataSets(List.of(dataSet))
            .purposes(List.of(PURPOSE))
            .quotaRows(quotaRows)
            .valid(Interval.between(Instant.now(), Instant.now().plusSeconds(3600)));
    return new Grant(dataSet, hefei.submit(LedgerRecord.of(terms.build())).leaf());
  }

  void revoke(MunimentClient hefei) {
    hefei.submit(LedgerRecord.of(new AuthorisationRevoked(leaf, Instant.now(), "ended")));
  }

  /** Returns an access with a new exchange id, which cites nothing. */
  AccessExecuted.Builder accessBody(long rows) {
    return Support.accessBody(UUID.randomUUID().toString())
        .dataSet(dataSet)
        .purpose(PURPOSE)
        .rows(rows);
  }

  LedgerRecord access(long rows) {
    return plan(accessBody(rows));
  }

  static LedgerRecord plan(AccessExecuted.Builder access) {
    return LedgerRecord.builder(access.build()).actor(Support.GATEWAY).build();
  }
}
