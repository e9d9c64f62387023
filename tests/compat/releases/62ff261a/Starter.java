import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import muniment.client.FakeClient;
import muniment.client.LedgerClient;
import muniment.client.MunimentClient;
import muniment.client.OutboxRelay;
import muniment.client.records.AccessExecuted;
import muniment.client.records.Actor;
import muniment.client.records.LedgerRecord;
import muniment.client.records.Side;
import muniment.spring.MunimentAutoConfiguration;
import muniment.spring.TransactionalOutbox;
import org.springframework.beans.BeansException;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * An application written against the Spring Boot starter of 62ff261a. Never edit it: it must build
 * and pass with every later starter. It takes the arguments of {@code Client}, and also adds a row
 * to each stored outbox and relays all rows.
 */
@EnableAutoConfiguration
public class Starter {
  /** Three stored rows wait, and this application adds one. */
  private static final int UNSENT = 4;

  /** The beans of a unit test, which replace the starter's. */
  static class Fakes {
    @Bean
    FakeClient ledger() {
      return new FakeClient();
    }

    @Bean
    TransactionalOutbox outbox(FakeClient ledger) {
      return record -> ledger.submit(record).leaf();
    }
  }

  public static void main(String[] args) throws Exception {
    Path dir = Path.of(args[0]);
    long lastLeaf = Long.parseLong(args[1]) - 1;

    try (var beans = application(dir, args[2]).run("--muniment.context=bozhou")) {
      beans.getBean(MunimentAutoConfiguration.class);
      require(beans.getBean(MunimentClient.class).get(lastLeaf).leaf().index() == lastLeaf, "the old records");
      require(lacks(beans, TransactionalOutbox.class), "there is no outbox without a dialect");

      LedgerClient ledger = beans.getBean(LedgerClient.class);
      require(ledger.get(ledger.submit(access("direct")).leaf()).leaf().submitter() == 2, "the named context");
    }

    for (String property : List.of("muniment.deadline", "muniment.close-timeout")) {
      requireBound(application(dir, args[2]), property);
    }
    replaceBeans(application(dir, args[2]));
    relay(application(dir, args[2]), "postgresql");
    relay(application(dir, args[3]), "mysql");
  }

  private static void require(boolean condition, String what) {
    if (!condition) {
      throw new AssertionError("expected: " + what);
    }
  }

  private static boolean lacks(ConfigurableApplicationContext beans, Class<?> type) {
    return beans.getBeanNamesForType(type).length == 0;
  }

  private static SpringApplicationBuilder application(Path dir, String url) {
    return new SpringApplicationBuilder(Starter.class)
        .properties(
            "spring.main.banner-mode=off",
            "spring.datasource.url=" + url,
            "muniment.contexts=" + dir.resolve("ledger/moved.toml"),
            "muniment.deadline=90s",
            "muniment.close-timeout=30s");
  }

  private static LedgerRecord access(String source) {
    AccessExecuted access =
        AccessExecuted.builder().side(Side.PROVIDER).exchange(source + "-added").provider("bureau:hefei")
            .consumer("bureau:bozhou").dataSet("dataset:outbox-" + source).build();
    return LedgerRecord.builder(access).actor(Actor.ofSystem("system:spring")).build();
  }

  /** Spring ignores an unknown property, so only an invalid value shows that this one is read. */
  private static void requireBound(SpringApplicationBuilder application, String property) {
    try {
      application.run("--" + property + "=soon").close();
    } catch (BeansException expected) {
      return;
    }
    throw new AssertionError("expected: the starter reads " + property);
  }

  private static void replaceBeans(SpringApplicationBuilder application) {
    application.sources(Fakes.class);
    try (var beans = application.run("--muniment.outbox.dialect=postgresql", "--muniment.outbox.relay=false")) {
      require(lacks(beans, MunimentClient.class), "the application's client replaces the starter's");
      require(lacks(beans, OutboxRelay.class), "the relay is turned off");

      beans.getBean(TransactionalOutbox.class).add(access("fake"));
      require(beans.getBean(FakeClient.class).records().size() == 1, "the application's outbox is used");
    }
  }

  private static void relay(SpringApplicationBuilder application, String dialect) throws Exception {
    try (var beans = application.run("--muniment.outbox.dialect=" + dialect)) {
      TransactionalOutbox outbox = beans.getBean(TransactionalOutbox.class);
      TransactionTemplate transactions = beans.getBean(TransactionTemplate.class);
      transactions.executeWithoutResult(
          transaction -> {
            outbox.add(access(dialect));
            transaction.setRollbackOnly();
          });
      long rowId = transactions.execute(transaction -> outbox.add(access(dialect)));
      require(rowId > 0 && !lacks(beans, OutboxRelay.class), "a row is added, and a relay runs");

      MeterRegistry meters = new SimpleMeterRegistry();
      beans.getBeansOfType(MeterBinder.class).values().forEach(binder -> binder.bindTo(meters));
      Instant end = Instant.now().plusSeconds(90);
      while (!isFinished(meters)) {
        require(Instant.now().isBefore(end), "the relay sends every row");
        Thread.sleep(20);
      }

      require(meters.get("muniment.outbox.waiting").gauge().value() == 0, "no row waits");
      require(meters.get("muniment.outbox.oldest").timeGauge().value() == 0, "no row has an age");
      require(meters.get("muniment.outbox.set.aside").gauge().value() == 1, "the stored row stays set aside");
    }
  }

  private static boolean isFinished(MeterRegistry meters) {
    boolean isFailing = meters.get("muniment.outbox.failing").gauge().value() != 0;
    return !isFailing && meters.get("muniment.outbox.sent").functionCounter().count() == UNSENT;
  }
}
