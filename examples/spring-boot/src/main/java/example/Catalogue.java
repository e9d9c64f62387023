package example;

import java.util.List;
import muniment.client.LedgerClient;
import muniment.client.records.*;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.bind.annotation.*;

@SpringBootApplication
@RestController
public class Catalogue {
  private final LedgerClient ledger;

  Catalogue(LedgerClient ledger) { this.ledger = ledger; }

  public static void main(String[] args) { SpringApplication.run(Catalogue.class, args); }

  /** Records a new data set, and returns its leaf once the client has verified the receipt. */
  @PostMapping("/data-sets/{id}")
  long publish(@PathVariable("id") String id) {
    CataloguePublished entry = CataloguePublished.builder()
        .dataSet(id).provider("bureau:hefei").title("Register of lawyers")
        .items(List.of(new DataItem("firm", "Law firm", 1)))
        .shareClass(ShareClass.UNCONDITIONAL).build();
    return ledger.submit(LedgerRecord.of(entry)).leaf();
  }
}
