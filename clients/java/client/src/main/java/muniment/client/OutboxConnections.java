package muniment.client;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.Statement;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Borrows connections from the service's pool, and returns them with the settings that they came
 * with. Not every pool does that itself: Druid keeps a changed network timeout, and Tomcat's pool
 * also keeps auto-commit. Thread-safe.
 */
final class OutboxConnections {
  private static final Logger LOG = LoggerFactory.getLogger(OutboxRelay.class);

  /** Ends the wait for a connection that has gone silent. */
  private static final int NETWORK_TIMEOUT_MS = 60_000;

  private final DataSource pool;

  /** A driver is not asked twice, because HikariCP discards each connection that refuses. */
  private volatile boolean supportsTimeout = true;

  /** What is done with a borrowed connection. */
  interface Work<T> {
    T run(Connection connection) throws SQLException;
  }

  /** Puts a setting back when it is closed. */
  private interface Undo extends AutoCloseable {
    Undo NOTHING = () -> {};

    @Override
    void close() throws SQLException;
  }

  OutboxConnections(DataSource pool) {
    this.pool = pool;
  }

  /** Runs work in auto-commit mode, so that a stalled relay holds no locks. */
  @SuppressWarnings("try") // An Undo is only there to be closed.
  <T> T borrow(Work<T> work) throws SQLException {
    // The timeout is outermost, because changing auto-commit can wait for the server.
    try (Connection connection = pool.getConnection();
        Undo timeout = limitWaiting(connection);
        Undo autoCommit = enableAutoCommit(connection)) {
      return work.run(connection);
    }
  }

  private Undo limitWaiting(Connection connection) throws SQLException {
    if (!supportsTimeout) {
      return Undo.NOTHING;
    }

    try {
      int originalMs = connection.getNetworkTimeout();
      connection.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MS);
      return orDisconnect(connection, () -> connection.setNetworkTimeout(Runnable::run, originalMs));
    } catch (SQLFeatureNotSupportedException | UnsupportedOperationException | AbstractMethodError e) {
      supportsTimeout = false;
      LOG.warn(
          "the outbox relay cannot set a network timeout ({}), so a silent database can stall it:"
              + " set the driver's socket timeout",
          e.toString());
      return Undo.NOTHING;
    }
  }

  private static Undo enableAutoCommit(Connection connection) throws SQLException {
    if (connection.getAutoCommit()) {
      return Undo.NOTHING;
    }

    // Tomcat's pool passes on a transaction that the last borrower abandoned. Enabling auto-commit
    // would commit that work, perhaps without its record.
    connection.rollback();
    connection.setAutoCommit(true);
    return orDisconnect(connection, () -> connection.setAutoCommit(false));
  }

  /** If a setting cannot be put back, the service must not be able to use the connection. */
  private static Undo orDisconnect(Connection connection, Undo undo) {
    return () -> {
      try {
        undo.close();
      } catch (Throwable failure) {
        disconnect(connection);
        throw failure;
      }
    };
  }

  private static void disconnect(Connection connection) {
    try {
      Connection unwrapped = connection.unwrap(Connection.class);
      if (unwrapped == connection) {
        // Spring's proxies unwrap to themselves, and closing one would return it to the pool.
        connection.abort(Runnable::run);
      } else {
        unwrapped.close();
      }

      // HikariCP discards a connection only once it has seen a call fail.
      try (Statement statement = connection.createStatement()) {
        statement.execute("SELECT 1");
      }
    } catch (SQLException expected) {
      LOG.debug("the outbox relay gave up a connection: {}", expected.toString());
    }
  }
}
