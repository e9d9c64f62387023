package example;

import java.util.List;
import muniment.client.MunimentClient;
import muniment.client.records.CataloguePublished;
import muniment.client.records.DataItem;
import muniment.client.records.LedgerRecord;
import muniment.client.records.ShareClass;
import muniment.verifier.Receipt;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.stereotype.Service;

/** The data sets that this bureau offers. */
@Service
class Catalogue {
  private final MunimentClient ledger;
  private final String provider;

  Catalogue(MunimentClient ledger, @Value("${catalogue.provider}") String provider) {
    this.ledger = ledger;
    this.provider = provider;
  }

  /** Records a new data set, and returns its receipt, which the client has verified. */
  Receipt publish(String dataSet) {
    CataloguePublished entry =
        CataloguePublished.builder()
            .dataSet(dataSet)
            .provider(provider)
            .title("Register of lawyers")
            .items(List.of(new DataItem("firm", "Law firm", 1)))
            .shareClass(ShareClass.UNCONDITIONAL)
            .build();
    return ledger.submit(LedgerRecord.of(entry)).receipt().orElseThrow();
  }
}
