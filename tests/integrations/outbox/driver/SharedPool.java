import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.Statement;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import javax.sql.DataSource;
import muniment.client.ClientBuilder;
import muniment.client.MunimentClient;
import muniment.client.OutboxListener;
import muniment.client.OutboxRelay;
import org.apache.tomcat.jdbc.pool.PoolConfiguration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.TransactionStatus;

/**
 * A service that shares a pool with its relay, for pools_test.go. Its arguments are a database's
 * address and a contexts file. It answers each line "POOL CASE" with "ok" or a failure. Two rows
 * wait before each case, and no case may commit to the table "work".
 */
final class SharedPool {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final int ROWS = 2;
  private static final String WORK = "INSERT INTO work VALUES (1)";

  private final DataSource pool;
  private final Path contextsFile;

  private SharedPool(DataSource pool, Path contextsFile) {
    this.pool = pool;
    this.contextsFile = contextsFile;
  }

  public static void main(String[] arguments) throws IOException {
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      String[] words = line.split(" ");
      // With one connection, the service gets the one that the relay had.
      int size = words[1].equals("caller-in-transaction") ? 2 : 1;

      try (Driver.Pool pool = Driver.Pool.open(words[0], arguments[0], "FaultyDriver", size)) {
        new SharedPool(pool.source(), Path.of(arguments[1])).check(words[1]);
        System.out.println("ok");
      } catch (Exception | AssertionError e) {
        e.printStackTrace();
        System.out.println(e.toString().replace('\n', ' '));
      } finally {
        FaultyDriver.fault = FaultyDriver.NONE;
      }
    }
  }

  private void check(String name) throws Exception {
    if (name.equals("no-network-timeout")) {
      // HikariCP learns from its first connection what the driver supports.
      refuseNetworkTimeout();
    }
    String before = settings();

    switch (name) {
      case "sending", "no-network-timeout" -> sendRows(pool);
      case "failed-statement" -> failStatement();
      case "failed-restoring" -> failRestoring();
      case "abandoned-work" -> abandonWork();
      case "caller-in-transaction" -> askInTransaction();
      case "error" -> throwError();
      case "failing-listener" -> failInListener();
      default -> throw new IllegalArgumentException(name);
    }

    FaultyDriver.fault = FaultyDriver.NONE;
    assertEquals(before, settings());
  }

  private String settings() throws SQLException {
    try (Connection connection = pool.getConnection()) {
      return "auto-commit " + connection.getAutoCommit() + ", timeout " + connection.getNetworkTimeout();
    }
  }

  private void failStatement() throws Exception {
    OutboxRelay relay = sendRows(pool);

    FaultyDriver.fault =
        method -> {
          if (method.equals("prepareStatement")) {
            throw new SQLException("planted");
          }
        };
    assertEquals("planted", assertThrows(SQLException.class, relay::backlog).getMessage());
  }

  /** Fails the first change of a setting after a statement. */
  private void failRestoring() throws Exception {
    OutboxRelay relay = sendRows(pool);

    AtomicBoolean hasPrepared = new AtomicBoolean();
    FaultyDriver.fault =
        method -> {
          if (method.equals("prepareStatement")) {
            hasPrepared.set(true);
          } else if (method.startsWith("set") && hasPrepared.getAndSet(false)) {
            throw new SQLException("planted");
          }
        };
    assertEquals("planted", assertThrows(SQLException.class, relay::backlog).getMessage());
  }

  private static void refuseNetworkTimeout() {
    FaultyDriver.fault =
        method -> {
          if (method.equals("setNetworkTimeout")) {
            throw new SQLFeatureNotSupportedException("planted");
          }
        };
  }

  private void abandonWork() throws Exception {
    // This is Tomcat's default. Its validation would end the transaction.
    ((PoolConfiguration) pool).setTestOnBorrow(false);

    try (Connection connection = pool.getConnection();
        Statement statement = connection.createStatement()) {
      statement.execute(WORK);
    }
    sendRows(pool);
  }

  /** This data source gives a thread the connection of its open transaction. */
  private void askInTransaction() throws Exception {
    JdbcTemplate jdbc = new JdbcTemplate(pool);
    DataSourceTransactionManager manager = new DataSourceTransactionManager(pool);
    OutboxRelay relay = sendRows(new TransactionAwareDataSourceProxy(pool));

    TransactionStatus transaction = manager.getTransaction(null);
    try {
      jdbc.execute(WORK);
      assertEquals(0, relay.backlog().waiting());
      assertEquals(1, jdbc.queryForObject("SELECT count(*) FROM work", Integer.class));
    } finally {
      manager.rollback(transaction);
    }
  }

  private void throwError() throws Exception {
    Error error = new OutOfMemoryError("planted");
    FaultyDriver.fault =
        method -> {
          if (method.equals("prepareStatement")) {
            throw error;
          }
        };

    try (OutboxRelay relay = start(pool, (rowId, leaf) -> {})) {
      await("the error in the status", () -> relay.status().error().isPresent());
      assertSame(error, relay.status().error().orElseThrow().getCause());

      FaultyDriver.fault = FaultyDriver.NONE;
      await("recovery", () -> relay.status().sent() >= ROWS && relay.status().error().isEmpty());
    }
  }

  private void failInListener() throws Exception {
    AtomicInteger calls = new AtomicInteger();
    OutboxListener listener =
        (rowId, leaf) -> {
          calls.incrementAndGet();
          Thread.currentThread().interrupt();
          throw new NoClassDefFoundError("planted");
        };

    try (OutboxRelay relay = start(pool, listener)) {
      await("a call for each row", () -> calls.get() >= ROWS);

      // The first of these can be the round that called the listener.
      awaitSuccess(relay);
      awaitSuccess(relay);
    }
  }

  /** Returns the closed relay, which can still count the backlog. */
  private OutboxRelay sendRows(DataSource source) throws InterruptedException {
    try (OutboxRelay relay = start(source, (rowId, leaf) -> {})) {
      await("the sent rows", () -> relay.status().sent() >= ROWS);
      return relay;
    }
  }

  private OutboxRelay start(DataSource source, OutboxListener listener) {
    ClientBuilder builder = MunimentClient.builder().context(contextsFile, "hefei");
    return OutboxRelay.start(source, builder, Driver.DIALECT, listener);
  }

  private static void awaitSuccess(OutboxRelay relay) throws InterruptedException {
    Instant now = Instant.now();
    await("another round", () -> relay.status().lastSuccess().filter(now::isBefore).isPresent());
  }

  private static void await(String what, BooleanSupplier condition) throws InterruptedException {
    Instant deadline = Instant.now().plus(TIMEOUT);
    while (!condition.getAsBoolean()) {
      assertTrue(Instant.now().isBefore(deadline), "timed out waiting for " + what);
      Thread.sleep(10);
    }
  }
}
