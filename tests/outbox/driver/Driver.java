import static java.nio.charset.StandardCharsets.UTF_8;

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
import muniment.client.Outbox;
import muniment.client.OutboxBacklog;
import muniment.client.OutboxDialect;
import muniment.client.OutboxRelay;
import muniment.client.records.LedgerRecord;
import muniment.v1.RecordOuterClass;

/**
 * A service or a relay for the outbox's tests, as main.go describes. "schema" prints the SQL. The
 * relay also answers the lines "backlog", "orphans SINCE_MS SYSTEM" and "sent", the last with what
 * its listener was told.
 */
final class Driver {
  private static final String TABLE = System.getenv().getOrDefault("OUTBOX_TABLE", "");

  /** Null for the tables with streams. */
  private static final OutboxDialect DIALECT =
      TABLE.isEmpty() ? null : OutboxDialect.valueOf(TABLE.toUpperCase(Locale.ROOT));

  private Driver() {}

  public static void main(String[] arguments) throws IOException, SQLException {
    if (arguments[0].equals("schema")) {
      System.out.print(DIALECT == null ? Outbox.schema() : DIALECT.schema());
      return;
    }
    try (HikariDataSource dataSource = new HikariDataSource()) {
      dataSource.setJdbcUrl(arguments[1].startsWith("jdbc:") ? arguments[1] : "jdbc:" + arguments[1]);
      dataSource.setAutoCommit(false);
      dataSource.setMinimumIdle(0);
      if (arguments[0].equals("service")) {
        serve(dataSource);
      } else {
        relay(dataSource, Path.of(arguments[2]), arguments[3]);
      }
    }
  }

  private static void relay(DataSource dataSource, Path contextsFile, String name)
      throws IOException, SQLException {
    ClientBuilder builder = MunimentClient.builder().context(contextsFile, name);
    Map<Long, Long> sent = new ConcurrentSkipListMap<>();
    OutboxRelay relay =
        DIALECT == null
            ? start(dataSource, builder)
            : OutboxRelay.start(dataSource, builder, DIALECT, sent::put);
    System.out.println("ready");
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      String[] words = line.split(" ");
      System.out.println(
          switch (words[0]) {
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

  private static OutboxRelay start(DataSource dataSource, ClientBuilder builder) {
    if (DIALECT == null) {
      return OutboxRelay.start(dataSource, builder);
    }
    OutboxDialect dialect = DIALECT;
    OutboxRelay relay = OutboxRelay.start(dataSource, builder, dialect);
    return relay;
  }

  private static long add(Connection connection, LedgerRecord record) throws SQLException {
    if (DIALECT == null) {
      return Outbox.add(connection, record);
    }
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
