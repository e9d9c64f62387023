package muniment.junit;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import muniment.client.ClientBuilder;
import muniment.client.MunimentClient;
import muniment.verifier.Suite;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Runs {@code munimentd dev} in a temporary directory for the tests of one class. The program is
 * the one that the environment variable {@code MUNIMENTD} names, or else {@code munimentd} on the
 * {@code PATH}.
 *
 * <pre>
 * &#64;RegisterExtension static final MunimentExtension LEDGER = MunimentExtension.create();
 *
 * &#64;Test
 * void recordsTheAccess() {
 *   new Gateway(LEDGER.client("hefei")).serve(request);
 * }
 * </pre>
 */
public final class MunimentExtension implements BeforeAllCallback, AfterAllCallback {
  private final Suite suite;
  private final Map<String, MunimentClient> clients = new ConcurrentHashMap<>();
  private volatile DevLedger ledger;
  private ExtensionContext owner;

  private MunimentExtension(Suite suite) {
    this.suite = suite;
  }

  /**
   * Returns an extension for a ledger of the bureaus {@code hefei}, {@code bozhou} and {@code
   * wuhu}.
   */
  public static MunimentExtension create() {
    return create(Suite.BLAKE3);
  }

  /** Returns an extension for a ledger with this hash suite. */
  public static MunimentExtension create(Suite suite) {
    return new MunimentExtension(Objects.requireNonNull(suite));
  }

  /**
   * Returns the shared client of a bureau, such as {@code hefei} or {@code hefei-admin}. Do not
   * close it.
   */
  public MunimentClient client(String bureau) {
    return clients.computeIfAbsent(bureau, name -> builder(name).build());
  }

  /** Returns a builder that has a bureau's context loaded. */
  public ClientBuilder builder(String bureau) {
    return MunimentClient.builder().context(contextsFile(), bureau);
  }

  /**
   * Returns the ledger's contexts file. The trust file and each bureau's directory are beside it.
   */
  public Path contextsFile() {
    if (ledger == null) {
      throw new IllegalStateException(
          "the ledger is not running: register the extension in a static field");
    }
    return ledger.contextsFile();
  }

  @Override
  public synchronized void beforeAll(ExtensionContext context)
      throws IOException, InterruptedException {
    // Nested test classes share the ledger of the class that registered the extension.
    if (ledger == null) {
      ledger = DevLedger.start(suite);
      owner = context;
    }
  }

  @Override
  public synchronized void afterAll(ExtensionContext context) {
    if (ledger != null && context == owner) {
      clients.values().forEach(MunimentClient::close);
      clients.clear();
      ledger.close();
      ledger = null;
    }
  }
}
