package muniment.client;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;

/** Runs a relay's statements, each in a transaction of its own. Thread-safe. */
final class OutboxSql {
  /** Ends the wait for a connection that has gone silent. */
  private static final int NETWORK_TIMEOUT_MS = 60_000;

  private final DataSource database;

  /** Converts a JDBC object. */
  interface Reader<S, T> {
    T read(S source) throws SQLException;
  }

  OutboxSql(DataSource database) {
    this.database = database;
  }

  <T> List<T> query(Reader<ResultSet, T> reader, String sql, Object... parameters)
      throws SQLException {
    return run(
        sql,
        parameters,
        statement -> {
          List<T> rows = new ArrayList<>();
          try (ResultSet result = statement.executeQuery()) {
            while (result.next()) {
              rows.add(reader.read(result));
            }
          }
          return rows;
        });
  }

  /** Returns how many rows matched. */
  int update(String sql, Object... parameters) throws SQLException {
    return run(sql, parameters, PreparedStatement::executeUpdate);
  }

  /** Counts the unsent rows of a table. The age is an SQL expression in milliseconds. */
  OutboxBacklog backlog(String table, String oldestAgeMs) throws SQLException {
    String sql =
        "SELECT COUNT(*), "
            + oldestAgeMs
            + ", (SELECT COUNT(*) FROM "
            + table
            + " WHERE state = 'set_aside') FROM "
            + table
            + " WHERE state IN ('waiting', 'sending')";
    Reader<ResultSet, OutboxBacklog> reader =
        row ->
            new OutboxBacklog(
                row.getLong(1), row.getLong(3), Duration.ofMillis(Math.max(row.getLong(2), 0)));
    return query(reader, sql).get(0);
  }

  private <T> T run(String sql, Object[] parameters, Reader<PreparedStatement, T> action)
      throws SQLException {
    try (Connection connection = database.getConnection()) {
      connection.setAutoCommit(true);
      connection.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MS);
      try (PreparedStatement statement = connection.prepareStatement(sql)) {
        for (int i = 0; i < parameters.length; i++) {
          statement.setObject(i + 1, parameters[i]);
        }
        return action.read(statement);
      }
    }
  }
}
