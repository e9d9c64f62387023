package muniment.spring;

import java.nio.file.Path;
import java.time.Duration;
import muniment.client.ClientBuilder;
import muniment.client.LedgerClient;
import muniment.client.MunimentClient;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;

/**
 * Creates a client from the properties {@code muniment.*}.
 *
 * <p>The client and the relay have no lifecycle phase on purpose. Spring closes them when it
 * destroys beans: after the web server has drained, and after every bean that depends on them.
 */
@AutoConfiguration
@Import({OutboxConfiguration.class, HealthConfiguration.class})
public class MunimentAutoConfiguration {
  MunimentAutoConfiguration() {}

  @Bean
  @ConditionalOnMissingBean(LedgerClient.class)
  MunimentClient munimentClient(Environment environment) {
    return builder(environment).build();
  }

  static ClientBuilder builder(Environment environment) {
    Binder properties = Binder.get(environment);
    String file = properties.bind("muniment.contexts", String.class).orElse(null);
    String name = properties.bind("muniment.context", String.class).orElse(null);
    ClientBuilder builder = MunimentClient.builder();
    if (file == null) {
      builder = name == null ? builder.context() : builder.context(name);
    } else {
      builder = name == null ? builder.context(Path.of(file)) : builder.context(Path.of(file), name);
    }
    properties.bind("muniment.deadline", Duration.class).ifBound(builder::deadline);
    properties.bind("muniment.close-timeout", Duration.class).ifBound(builder::closeTimeout);
    properties.bind("muniment.short-receipts", Boolean.class).ifBound(builder::shortReceipts);
    return builder;
  }
}
