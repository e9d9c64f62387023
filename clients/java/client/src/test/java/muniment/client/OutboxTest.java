package muniment.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HexFormat;
import muniment.client.records.CatalogueWithdrawn;
import muniment.client.records.LedgerRecord;
import org.junit.jupiter.api.Test;

/** What needs no database. The repository's tests/integrations/outbox has the rest. */
final class OutboxTest {
  private static final LedgerRecord VALID =
      LedgerRecord.of(new CatalogueWithdrawn("dataset:lawyers", "replaced"));

  /** The value was computed with Python, and the Go library's test has it too. */
  @Test
  void theRequestIdIsTheSameInEveryLibrary() {
    ByteString blind = ByteString.fromHex("000102030405060708090a0b0c0d0e0f");
    ByteString id = OutboxWindow.at(1_800_000_000_000L).requestId(blind);
    assertEquals("01a3185b6580787eb6a5b3907731e22a", HexFormat.of().formatHex(id.toByteArray()));
  }

  @Test
  void aWindowIsExactlyTheSpanInWhichTheLedgerAcceptsItsIds() {
    long middle = 0x01a3185b6580L;
    OutboxWindow window = OutboxWindow.at(middle);
    assertEquals(window, OutboxWindow.at(middle - 120_000));
    assertEquals(window, OutboxWindow.at(middle + 120_000));
    assertNotEquals(window, OutboxWindow.at(middle - 120_001));
    assertNotEquals(window, OutboxWindow.at(middle + 120_001));
  }

  @Test
  void anInvalidRecordIsRefusedBeforeTheInsert() {
    LedgerRecord invalid = LedgerRecord.of(new CatalogueWithdrawn("no identifier", "replaced"));
    assertThrows(RefusedException.class, () -> OutboxDialect.MYSQL.add(connection(false), invalid));
  }

  @Test
  void autoCommitIsRefused() {
    assertThrows(
        IllegalStateException.class, () -> OutboxDialect.MYSQL.add(connection(true), VALID));
  }

  @Test
  void aRelayWithoutADialectNamesTheMigration() {
    ConfigurationException refusal =
        assertThrows(
            ConfigurationException.class,
            () -> OutboxRelay.start(null, MunimentClient.builder(), null));
    assertTrue(refusal.getMessage().contains("migrate-numbered.sql"), refusal.getMessage());
  }

  /** Returns a connection that fails at the first statement. */
  private static Connection connection(boolean autoCommit) {
    return (Connection)
        Proxy.newProxyInstance(
            OutboxTest.class.getClassLoader(),
            new Class<?>[] {Connection.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("getAutoCommit")) {
                return autoCommit;
              }
              throw new SQLException("reached the database");
            });
  }
}
