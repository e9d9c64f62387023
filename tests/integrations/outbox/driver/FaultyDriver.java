import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.DriverPropertyInfo;
import java.sql.SQLException;
import java.util.Properties;
import java.util.logging.Logger;

/** Sits between a pool and the real JDBC driver, and lets a connection's methods fail. */
public final class FaultyDriver implements java.sql.Driver {
  /** The service's own setting. It differs from both the driver's default and the relay's. */
  static final int NETWORK_TIMEOUT_MS = 300_000;

  static final Fault NONE = method -> {};

  static volatile Fault fault = NONE;

  /** Runs before each call of a connection. */
  interface Fault {
    void before(String method) throws SQLException;
  }

  @Override
  public Connection connect(String url, Properties properties) throws SQLException {
    Connection real = DriverManager.getConnection(url, properties);
    real.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MS);

    InvocationHandler handler =
        (proxy, method, arguments) -> {
          fault.before(method.getName());
          try {
            return method.invoke(real, arguments);
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    Class<?>[] interfaces = {Connection.class};
    return (Connection) Proxy.newProxyInstance(getClass().getClassLoader(), interfaces, handler);
  }

  @Override
  public boolean acceptsURL(String url) {
    return true;
  }

  @Override
  public DriverPropertyInfo[] getPropertyInfo(String url, Properties properties) {
    return new DriverPropertyInfo[0];
  }

  @Override
  public int getMajorVersion() {
    return 1;
  }

  @Override
  public int getMinorVersion() {
    return 0;
  }

  @Override
  public boolean jdbcCompliant() {
    return false;
  }

  @Override
  public Logger getParentLogger() {
    return Logger.getGlobal();
  }
}
