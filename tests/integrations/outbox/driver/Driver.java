import static java.nio.charset.StandardCharsets.UTF_8;

import com.alibaba.druid.pool.DruidDataSource;
import com.zaxxer.hikari.HikariDataSource;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.Base64;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import javax.sql.DataSource;
import muniment.client.ClientBuilder;
import muniment.client.MunimentClient;
import muniment.client.OutboxBacklog;
import muniment.client.OutboxDialect;
import muniment.client.OutboxRelay;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass;

/**
 * A service or a relay for the outbox's tests, as main.go describes. "schema" prints the SQL. The
 * relay also answers the lines "backlog", "orphans SINCE_MS SYSTEM" and "sent", the last with what
 * its listener was told. OUTBOX_POOL names the connection pool.
 */
final class Driver {
  private static final String TABLE = System.getenv("OUTBOX_TABLE");

  static final OutboxDialect DIALECT = OutboxDialect.valueOf(TABLE.toUpperCase(Locale.ROOT));

  private Driver() {}

  /** A connection pool that replaces dead connections, and otherwise has its defaults. */
  record Pool(DataSource source, Runnable closer) implements AutoCloseable {
    /** Takes a name such as "druid-off", which is Druid with auto-commit off. */
    static Pool open(String name, String address, String driverClass, int size) {
      String url = address.startsWith("jdbc:") ? address : "jdbc:" + address;
      boolean autoCommit = name.endsWith("-on");

      return switch (name.split("-")[0]) {
        case "hikari" -> hikari(url, driverClass, size, autoCommit);
        case "druid" -> druid(url, driverClass, size, autoCommit);
        case "tomcat" -> tomcat(url, driverClass, size, autoCommit);
        default -> throw new IllegalArgumentException("there is no pool " + name);
      };
    }

    private static Pool hikari(String url, String driverClass, int size, boolean autoCommit) {
      HikariDataSource pool = new HikariDataSource();
      pool.setJdbcUrl(url);
      pool.setDriverClassName(driverClass);
      pool.setAutoCommit(autoCommit);
      pool.setMaximumPoolSize(size);
      pool.setMinimumIdle(0);
      return new Pool(pool, pool::close);
    }

    private static Pool druid(String url, String driverClass, int size, boolean autoCommit) {
      DruidDataSource pool = new DruidDataSource();
      pool.setUrl(url);
      pool.setDriverClassName(driverClass);
      pool.setDefaultAutoCommit(autoCommit);
      pool.setMaxActive(size);
      pool.setValidationQuery("SELECT 1");
      return new Pool(pool, pool::close);
    }

    private static Pool tomcat(String url, String driverClass, int size, boolean autoCommit) {
      var pool = new org.apache.tomcat.jdbc.pool.DataSource();
      pool.setUrl(url);
      pool.setDriverClassName(driverClass);
      pool.setDefaultAutoCommit(autoCommit);
      pool.setMaxActive(size);
      pool.setMaxIdle(size);
      pool.setMinIdle(0);
      pool.setInitialSize(0);
      pool.setTestOnBorrow(true);
      pool.setValidationInterval(0);
      return new Pool(pool, pool::close);
    }

    @Override
    public void close() {
      closer.run();
    }
  }

  public static void main(String[] arguments) throws IOException, SQLException {
    if (arguments[0].equals("schema")) {
      System.out.print(DIALECT.schema());
      return;
    }

    String poolName = System.getenv().getOrDefault("OUTBOX_POOL", "hikari-off");
    String driverClass = TABLE.equals("mysql") ? "org.mariadb.jdbc.Driver" : "org.postgresql.Driver";
    try (Pool pool = Pool.open(poolName, arguments[1], driverClass, 10)) {
      if (arguments[0].equals("service")) {
        serve(pool.source());
      } else {
        relay(pool.source(), Path.of(arguments[2]), arguments[3]);
      }
    }
  }

  private static void relay(DataSource dataSource, Path contextsFile, String name)
      throws IOException, SQLException {
    ClientBuilder builder = MunimentClient.builder().context(contextsFile, name);
    Map<Long, Long> sent = new ConcurrentSkipListMap<>();
    OutboxRelay relay = OutboxRelay.start(dataSource, builder, DIALECT, sent::put);
    System.out.println("ready");
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      String[] words = line.split(" ");
      System.out.println(
          switch (words[0]) {
            case "failing" -> relay.status().error().isPresent();
            case "sent" -> sent;
            case "orphans" -> relay.orphans(Instant.ofEpochMilli(Long.parseLong(words[1])), words[2]);
            default -> describe(relay.backlog());
          });
    }
    relay.close();
  }

  private static String describe(OutboxBacklog backlog) {
    return String.format(
        "%d waiting for %d h, %d set aside",
        backlog.waiting(), backlog.oldestAge().toHours(), backlog.setAside());
  }

  /** The manual shows this call, which has no listener. */
  private static OutboxRelay start(DataSource dataSource, ClientBuilder builder) {
    OutboxDialect dialect = DIALECT;
    OutboxRelay relay = OutboxRelay.start(dataSource, builder, dialect);
    return relay;
  }

  private static long add(Connection connection, LedgerRecord record) throws SQLException {
    OutboxDialect dialect = DIALECT;
    long rowId = dialect.add(connection, record);
    return rowId;
  }

  private static void serve(DataSource dataSource) throws IOException, SQLException {
    Map<String, Connection> open = new HashMap<>();
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    System.out.println("ready");
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      String[] words = line.split(" ");
      if (!open.containsKey(words[0])) {
        open.put(words[0], dataSource.getConnection());
      }
      Connection connection = open.get(words[0]);
      connection.setAutoCommit(false);
      switch (words[1]) {
        case "commit" -> connection.commit();
        case "rollback" -> connection.rollback();
        default -> {
          byte[] bytes = Base64.getDecoder().decode(words[1]);
          LedgerRecord record = LedgerRecord.fromMessage(RecordOuterClass.Record.parseFrom(bytes));
          System.out.println(add(connection, record));
          continue;
        }
      }
      open.remove(words[0]).close();
      System.out.println(words[1]);
    }
  }
}
