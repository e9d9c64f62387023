package example;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import muniment.client.DeniedException;
import muniment.client.LedgerClient;
import muniment.client.records.*;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.*;

@SpringBootApplication
@RestController
public class Catalogue {
  private final LedgerClient ledger;

  Catalogue(LedgerClient ledger) { this.ledger = ledger; }

  public static void main(String[] args) { SpringApplication.run(Catalogue.class, args); }

  /** Serves one row to Bozhou. The permit comes first, so no data leaves without its record. */
  @GetMapping("/data-sets/{id}/firm")
  String firm(@PathVariable("id") String id) {
    AccessExecuted access = AccessExecuted.builder()
        .side(Side.PROVIDER).exchange(UUID.randomUUID().toString())
        .provider("bureau:hefei").consumer("bureau:bozhou").dataSet(id)
        .items(List.of("firm")).rows(1).build();
    ledger.permit(LedgerRecord.builder(access).actor(Actor.ofSystem("system:catalogue")).build());

    return "Huaihe Law Firm\n";
  }

  @ExceptionHandler
  @ResponseStatus(HttpStatus.FORBIDDEN)
  String denied(DeniedException denial) {
    return denial.getMessage() + "\n";
  }

  /** Records a new data set, and returns its leaf once the client has verified the receipt. */
  @PostMapping("/data-sets/{id}")
  long publish(@PathVariable("id") String id) {
    CataloguePublished entry = CataloguePublished.builder()
        .dataSet(id).provider("bureau:hefei").title("Register of lawyers")
        .items(List.of(new DataItem("firm", "Law firm", 1)))
        .shareClass(ShareClass.UNCONDITIONAL).build();
    return ledger.submit(LedgerRecord.of(entry)).leaf();
  }

  /** Grants Bozhou three rows of a data set. */
  @PostMapping("/data-sets/{id}/grants")
  long grant(@PathVariable("id") String id) {
    Instant now = Instant.now();
    AuthorisationGranted grant = AuthorisationGranted.builder()
        .grantor("bureau:hefei").grantee("bureau:bozhou").dataSets(List.of(id))
        .valid(Interval.between(now, now.plus(Duration.ofDays(365)))).quotaRows(3).build();
    return ledger.submit(LedgerRecord.of(grant)).leaf();
  }
}
