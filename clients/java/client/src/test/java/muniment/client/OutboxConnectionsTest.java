package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;

class OutboxConnectionsTest {
  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    ClassLoader loader = OutboxConnectionsTest.class.getClassLoader();
    return type.cast(Proxy.newProxyInstance(loader, new Class<?>[] {type}, handler));
  }

  @Test
  void aChangedConnectionThatUnwrapsToItselfIsAbortedBeforeItGoesBack() {
    List<String> endings = new ArrayList<>();
    InvocationHandler handler =
        (self, method, arguments) -> {
          switch (method.getName()) {
            case "getNetworkTimeout":
              return 0;
            case "setNetworkTimeout":
              if (arguments[1].equals(0)) {
                throw new SQLException("the timeout cannot be put back");
              }
              return null;
            case "getAutoCommit":
              return true;
            case "unwrap":
              return self;
            case "abort":
            case "close":
              endings.add(method.getName());
              return null;
            default:
              throw new SQLException("closed");
          }
        };
    DataSource pool = proxy(DataSource.class, (self, method, arguments) -> proxy(Connection.class, handler));

    assertThrows(SQLException.class, () -> new OutboxConnections(pool).borrow(connection -> 0));
    assertEquals(List.of("abort", "close"), endings);
  }
}
