import static org.junit.jupiter.api.Assertions.assertFalse;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import muniment.spring.MunimentAutoConfiguration;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/** A Spring Boot application that returns from main while its relay runs. It takes a contexts file. */
final class Batch {
  private Batch() {}

  public static void main(String[] arguments) {
    System.setProperty("muniment.contexts", arguments[0]);
    System.setProperty("muniment.context", "hefei");
    System.setProperty("muniment.outbox.dialect", "postgresql");

    Unreachable first = new Unreachable();
    ConfigurableApplicationContext byDefault = run(first);
    assertFalse(first.borrower.join().isDaemon(), "an application that is only a relay must stay");
    byDefault.close();

    Unreachable second = new Unreachable();
    run(second, "--muniment.outbox.daemon=true");
    second.borrower.join();
  }

  private static ConfigurableApplicationContext run(DataSource database, String... arguments) {
    SpringApplication application = new SpringApplication(MunimentAutoConfiguration.class);
    application.addInitializers(beans -> beans.getBeanFactory().registerSingleton("database", database));
    return application.run(arguments);
  }

  /** A database that is down, and notes the relay's thread. */
  private static final class Unreachable extends DelegatingDataSource {
    final CompletableFuture<Thread> borrower = new CompletableFuture<>();

    @Override
    public Connection getConnection() throws SQLException {
      borrower.complete(Thread.currentThread());
      throw new SQLException("planted");
    }
  }
}
