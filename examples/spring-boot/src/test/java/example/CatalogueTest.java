package example;

import static org.assertj.core.api.Assertions.assertThat;

import muniment.client.FakeClient;
import muniment.client.records.CataloguePublished;
import org.junit.jupiter.api.Test;

class CatalogueTest {
  @Test
  void publishingRecordsTheDataSet() {
    FakeClient ledger = new FakeClient();

    new Catalogue(ledger).publish("dataset:lawyers");

    assertThat(ledger.records()).hasSize(1);
    CataloguePublished entry = (CataloguePublished) ledger.records().get(0).body();
    assertThat(entry.dataSet()).isEqualTo("dataset:lawyers");
  }
}
