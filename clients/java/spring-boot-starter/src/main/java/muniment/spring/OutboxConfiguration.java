package muniment.spring;

import javax.sql.DataSource;
import muniment.client.ClientBuilder;
import muniment.client.OutboxDialect;
import muniment.client.OutboxRelay;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.sql.init.dependency.DependsOnDatabaseInitialization;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;

/** Creates the outbox and its relay on the application's primary data source. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnProperty(OutboxConfiguration.DIALECT)
class OutboxConfiguration {
  static final String DIALECT = "muniment.outbox.dialect";
  private static final String DAEMON = "muniment.outbox.daemon";

  @Bean
  @ConditionalOnMissingBean
  TransactionalOutbox munimentOutbox(DataSource database, Environment environment) {
    OutboxDialect dialect = dialect(environment);
    JdbcTemplate jdbc = new JdbcTemplate(database);
    return record -> {
      Transactions.require(database);
      ConnectionCallback<Long> add = connection -> dialect.add(connection, record);
      return jdbc.execute(add);
    };
  }

  /** No bean needs the relay, so lazy initialisation would never start it. */
  @Bean
  @Lazy(false)
  @DependsOnDatabaseInitialization
  @ConditionalOnMissingBean
  @ConditionalOnProperty(name = "muniment.outbox.relay", matchIfMissing = true)
  OutboxRelay munimentRelay(DataSource database, Environment environment) {
    ClientBuilder builder = MunimentAutoConfiguration.builder(environment);
    OutboxDialect dialect = dialect(environment);

    // Not the default, because an application that is only a relay would exit at once.
    boolean isDaemon = Binder.get(environment).bind(DAEMON, Boolean.class).orElse(false);
    return isDaemon
        ? OutboxRelay.startDaemon(database, builder, dialect)
        : OutboxRelay.start(database, builder, dialect);
  }

  private static OutboxDialect dialect(Environment environment) {
    return Binder.get(environment).bind(DIALECT, OutboxDialect.class).get();
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "io.micrometer.core.instrument.MeterRegistry")
  static class Metrics {
    @Bean
    RelayMetrics munimentMetrics(ObjectProvider<OutboxRelay> relay) {
      return new RelayMetrics(relay);
    }
  }
}
