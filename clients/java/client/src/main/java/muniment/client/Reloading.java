package muniment.client;

import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A credential that is read again for each use. While its source is unusable, the last good value
 * stays.
 */
final class Reloading<T> {
  private static final Logger LOG = LoggerFactory.getLogger(Reloading.class);

  private final Supplier<T> loader;
  private T value;
  private String lastProblem;

  /** Loads the first value, which must succeed. */
  Reloading(Supplier<T> loader) {
    this.loader = loader;
    value = loader.get();
  }

  synchronized T get() {
    try {
      value = loader.get();
      lastProblem = null;
    } catch (ConfigurationException e) {
      if (!e.getMessage().equals(lastProblem)) {
        LOG.warn("Cannot reload a credential, keeping the current one: {}", e.getMessage());
      }
      lastProblem = e.getMessage();
    }
    return value;
  }
}
