package muniment.tests;

import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Gives each subclass a ledger of one member. The subclass's tests share it, and one instance. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class OneLedger {
  Ledger ledger;

  @BeforeAll
  final void startLedger(@TempDir Path directory) throws Exception {
    ledger = Ledger.ofOne(directory.resolve("ledger"));
  }

  @AfterAll
  final void stopLedger() {
    ledger.close();
  }
}
