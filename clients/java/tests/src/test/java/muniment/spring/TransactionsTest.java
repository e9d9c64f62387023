package muniment.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

class TransactionsTest {
  private final DataSource database = dataSource();
  private final List<String> outcomes = new ArrayList<>();
  private int commits;

  /** Its connection does nothing, and has auto-commit turned off. */
  private DataSource dataSource() {
    Object connection =
        Proxy.newProxyInstance(
            TransactionsTest.class.getClassLoader(),
            new Class<?>[] {Connection.class},
            (proxy, method, arguments) -> {
              commits += method.getName().equals("commit") ? 1 : 0;
              return method.getReturnType() == boolean.class ? false : null;
            });
    return new SingleConnectionDataSource((Connection) connection, true);
  }

  private static void inTransaction(DataSource source, Runnable work) {
    new TransactionTemplate(new DataSourceTransactionManager(source))
        .executeWithoutResult(status -> work.run());
  }

  private void check() {
    try {
      Transactions.require(database);
      outcomes.add("accepted");
    } catch (IllegalStateException e) {
      outcomes.add(e.getMessage().split(":")[0]);
    }
  }

  @Test
  void aRowIsAcceptedOnlyUntilTheCommit() {
    TransactionSynchronization listener =
        new TransactionSynchronization() {
          @Override
          public void beforeCommit(boolean readOnly) {
            check();
          }

          @Override
          public void afterCompletion(int status) {
            check();
          }
        };
    check();
    inTransaction(
        database,
        () -> {
          check();
          TransactionSynchronizationManager.registerSynchronization(listener);
        });
    assertEquals(
        List.of("there is no transaction", "accepted", "accepted", "the transaction has ended"),
        outcomes);
    assertEquals(1, commits);
  }

  @Test
  void aRowFromAnAfterCommitCallbackIsCommittedToo() {
    TransactionSynchronization late =
        new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            check();
          }
        };
    inTransaction(database, () -> TransactionSynchronizationManager.registerSynchronization(late));
    assertEquals(List.of(List.of("accepted"), 2), List.of(outcomes, commits));
  }

  @Test
  void anotherManagersTransactionCountsOnlyIfItBindsTheConnection() {
    inTransaction(
        dataSource(),
        () -> {
          check();
          DataSourceUtils.getConnection(database);
          check();
        });
    Connection connection = DataSourceUtils.getConnection(database);
    inTransaction(
        dataSource(),
        () -> {
          // This is what JPA's manager does.
          TransactionSynchronizationManager.bindResource(database, new ConnectionHolder(connection));
          check();
          TransactionSynchronizationManager.unbindResource(database);
        });
    String foreign = "the transaction is not on the primary DataSource";
    assertEquals(List.of(foreign, foreign, "accepted"), outcomes);
  }
}
