package example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import muniment.client.DeniedException;
import muniment.client.FakeClient;
import muniment.client.records.AccessExecuted;
import muniment.client.records.AccessOutcome;
import muniment.verifier.Flag;
import muniment.verifier.Verdict;
import org.junit.jupiter.api.Test;

class CatalogueTest {
  @Test
  void onlyAnAllowedAccessIsServedAndEachIsRecorded() {
    FakeClient ledger = new FakeClient();
    Catalogue catalogue = new Catalogue(ledger);

    assertThat(catalogue.firm("dataset:lawyers")).contains("Law Firm");

    ledger.judgeWith(record -> new Verdict(Flag.A09.mask()));
    assertThatThrownBy(() -> catalogue.firm("dataset:lawyers")).isInstanceOf(DeniedException.class);

    assertThat(ledger.records())
        .extracting(record -> ((AccessExecuted) record.body()).outcome())
        .containsExactly(AccessOutcome.SUCCEEDED, AccessOutcome.REFUSED);
  }
}
