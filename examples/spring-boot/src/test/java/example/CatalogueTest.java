package example;

import static org.assertj.core.api.Assertions.assertThat;

import muniment.junit.MunimentExtension;
import muniment.verifier.InvalidEvidenceException;
import muniment.verifier.Leaf;
import muniment.verifier.ReceiptVerifier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

/** The ledger ends with this class, so Spring must not keep the context for another. */
@SpringBootTest
@DirtiesContext
class CatalogueTest {
  @RegisterExtension static final MunimentExtension LEDGER = MunimentExtension.create();

  @Autowired private Catalogue catalogue;

  @DynamicPropertySource
  static void useTheLedger(DynamicPropertyRegistry properties) {
    properties.add("muniment.contexts", () -> LEDGER.contextsFile().toString());
  }

  @Test
  void anotherBureauCanVerifyTheReceipt() throws InvalidEvidenceException {
    byte[] receipt = catalogue.publish("dataset:lawyers").toByteArray();

    Leaf leaf = ReceiptVerifier.of(LEDGER.client("bozhou").trustFile()).verify(receipt).leaf();
    assertThat(leaf.verdict().isClean()).isTrue();
  }
}
