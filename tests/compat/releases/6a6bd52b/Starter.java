import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import muniment.client.CheckedAccess;
import muniment.client.LedgerClient;
import muniment.client.OutboxRelay;
import muniment.client.Permit;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.LedgerRecord;
import muniment.client.records.Side;
import muniment.spring.TransactionalOutbox;
import org.springframework.beans.BeansException;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * An application written against the Spring Boot starter of 6a6bd52b. Never edit it: it must build
 * and pass with every later starter. It uses what that release and the one before added. It takes
 * the arguments of {@code Client}, and also adds a row to each stored outbox and relays all rows.
 */
@EnableAutoConfiguration
public class Starter {
  public static void main(String[] args) throws Exception {
    Path dir = Path.of(args[0]);

    for (String property : List.of("muniment.short-receipts", "muniment.outbox.daemon")) {
      // Without a dialect, the starter has no outbox to configure.
      requireBound(
          application(dir, args[2]).properties("muniment.outbox.dialect=postgresql"), property);
    }
    runBatch(application(dir, args[2]), "postgresql");
    runBatch(application(dir, args[3]), "mysql");
  }

  private static void require(boolean condition, String what) {
    if (!condition) {
      throw new AssertionError("expected: " + what);
    }
  }

  private static SpringApplicationBuilder application(Path dir, String url) {
    return new SpringApplicationBuilder(Starter.class)
        .properties(
            "spring.main.banner-mode=off",
            "spring.datasource.url=" + url,
            "muniment.contexts=" + dir.resolve("ledger/moved.toml"),
            "muniment.deadline=90s",
            "muniment.short-receipts=true",
            "muniment.outbox.daemon=true");
  }

  private static LedgerRecord planned(String exchange, String dataSet) {
    AccessExecuted access =
        AccessExecuted.builder().side(Side.PROVIDER).exchange(exchange).provider("bureau:hefei")
            .consumer("bureau:bozhou").dataSet(dataSet).purpose("benefits").items(List.of("date")).rows(1).build();
    return LedgerRecord.builder(access).actor(Actor.ofSystem("system:spring")).build();
  }

  /** Spring ignores an unknown property, so only an invalid value shows that this one is read. */
  private static void requireBound(SpringApplicationBuilder application, String property) {
    try {
      application.run("--" + property + "=perhaps").close();
    } catch (BeansException expected) {
      return;
    }
    throw new AssertionError("expected: the starter reads " + property);
  }

  private static void runBatch(SpringApplicationBuilder application, String dialect) throws Exception {
    try (var beans = application.run("--muniment.outbox.dialect=" + dialect)) {
      LedgerClient ledger = beans.getBean(LedgerClient.class);
      require(ledger.findAuthorisation(planned("spring", "dataset:births")).isCovered(), "the approval is found");

      Permit permit = ledger.permit(planned("spring-" + dialect, "dataset:births"));
      require(permit.notServed("rolled back").leaf() > permit.submitted().leaf(), "a permit is corrected");

      CheckedAccess checked = ledger.checkAndDate(planned(dialect + "-added", "dataset:outbox-" + dialect));
      TransactionalOutbox outbox = beans.getBean(TransactionalOutbox.class);
      beans.getBean(TransactionTemplate.class).executeWithoutResult(transaction -> outbox.add(checked.record()));

      OutboxRelay relay = beans.getBean(OutboxRelay.class);
      Instant end = Instant.now().plusSeconds(90);
      while (relay.backlog().waiting() > 0) {
        require(Instant.now().isBefore(end), "the relay sends every row");
        Thread.sleep(20);
      }
    }
  }
}
