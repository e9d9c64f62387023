package muniment.spring;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ReflectionUtils;

/** Refuses a row that would not commit with the work. A pool may discard it silently. */
final class Transactions {
  /** Spring has no public way to tell a manager's connection from one that is only borrowed. */
  private static final Method IS_ACTIVE =
      ReflectionUtils.findMethod(ConnectionHolder.class, "isTransactionActive");

  static {
    ReflectionUtils.makeAccessible(IS_ACTIVE);
  }

  private Transactions() {}

  static void require(DataSource database) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()) {
      throw new IllegalStateException(
          "there is no transaction: add the record in a @Transactional method");
    }
    if (!TransactionSynchronizationManager.isSynchronizationActive()) {
      throw new IllegalStateException(
          "the transaction has ended: give a @TransactionalEventListener the phase BEFORE_COMMIT");
    }
    if (!(TransactionSynchronizationManager.getResource(database) instanceof ConnectionHolder holder
        && isManaged(holder))) {
      throw new IllegalStateException(
          "the transaction is not on the primary DataSource: use that one's transaction manager,"
              + " or pass your connection to OutboxDialect.add");
    }
    TransactionSynchronizationManager.registerSynchronization(new LateRow(holder.getConnection()));
  }

  /** JPA's manager binds a connection that is neither active nor synchronised. */
  private static boolean isManaged(ConnectionHolder holder) {
    return Boolean.TRUE.equals(ReflectionUtils.invokeMethod(IS_ACTIVE, holder))
        || !holder.isSynchronizedWithTransaction();
  }

  /**
   * Commits a row that was added in an {@code afterCommit} callback. To the caller of {@link
   * #require}, that looks like an open transaction.
   */
  private static final class LateRow implements TransactionSynchronization {
    private final Connection connection;
    private boolean isInTime;

    LateRow(Connection connection) {
      this.connection = connection;
    }

    @Override
    public void beforeCompletion() {
      isInTime = true;
    }

    @Override
    public void afterCompletion(int status) {
      try {
        if (!isInTime && status == STATUS_COMMITTED && !connection.getAutoCommit()) {
          connection.commit();
        }
      } catch (SQLException e) {
        throw new IllegalStateException("a record that was added after the commit is lost", e);
      }
    }
  }
}
