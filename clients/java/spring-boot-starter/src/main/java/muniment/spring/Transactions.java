package muniment.spring;

import java.lang.reflect.Method;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHolder;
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
    // JPA's manager binds a connection that is neither active nor synchronised.
    boolean isManaged =
        TransactionSynchronizationManager.getResource(database) instanceof ConnectionHolder holder
            && (Boolean.TRUE.equals(ReflectionUtils.invokeMethod(IS_ACTIVE, holder))
                || !holder.isSynchronizedWithTransaction());
    if (!isManaged) {
      throw new IllegalStateException(
          "the transaction is not on the primary DataSource: use that one's transaction manager,"
              + " or pass your connection to OutboxDialect.add");
    }
  }
}
