package muniment.spring;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;
import muniment.client.OutboxBacklog;
import muniment.client.OutboxRelay;
import org.springframework.beans.factory.ObjectProvider;

/** Publishes a relay's counts and its outbox's backlog, if the application has a relay. */
final class RelayMetrics implements MeterBinder {
  private final ObjectProvider<OutboxRelay> provider;

  RelayMetrics(ObjectProvider<OutboxRelay> provider) {
    this.provider = provider;
  }

  @Override
  public void bindTo(MeterRegistry registry) {
    OutboxRelay relay = provider.getIfUnique();
    if (relay == null) {
      return;
    }
    FunctionCounter.builder("muniment.outbox.sent", relay, each -> each.status().sent())
        .register(registry);
    registry.gauge("muniment.outbox.failing", relay, each -> each.status().error().isEmpty() ? 0 : 1);
    registry.gauge("muniment.outbox.waiting", relay, ofBacklog(OutboxBacklog::waiting));
    registry.gauge("muniment.outbox.set.aside", relay, ofBacklog(OutboxBacklog::setAside));
    ToDoubleFunction<OutboxRelay> age = ofBacklog(backlog -> backlog.oldestAge().toMillis());
    registry.more().timeGauge("muniment.outbox.oldest", List.of(), relay, TimeUnit.MILLISECONDS, age);
  }

  private static ToDoubleFunction<OutboxRelay> ofBacklog(ToDoubleFunction<OutboxBacklog> value) {
    return relay -> {
      // Each query would wait for a connection, and the scrape would time out.
      if (relay.status().error().filter(SQLException.class::isInstance).isPresent()) {
        return Double.NaN;
      }
      try {
        return value.applyAsDouble(relay.backlog());
      } catch (SQLException e) {
        // The relay logs the database's failures.
        return Double.NaN;
      }
    };
  }
}
