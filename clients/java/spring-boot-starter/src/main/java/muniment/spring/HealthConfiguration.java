package muniment.spring;

import java.util.Map;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;

/**
 * Makes {@link LedgerHealth} a health indicator, if the application has Actuator. Boot 3 and Boot 4
 * have the interface in different packages.
 */
@Configuration(proxyBeanMethods = false)
@Conditional(HealthConfiguration.IsEnabled.class)
class HealthConfiguration {
  private static final String BEAN = "munimentHealthIndicator";

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
  static class Boot4 {
    @Bean(BEAN)
    @ConditionalOnMissingBean(name = BEAN)
    HealthIndicator indicator(BeanFactory beans) {
      return () -> {
        Map<String, Object> details = LedgerHealth.details(beans);
        return Health.status(LedgerHealth.status(details)).withDetails(details).build();
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
  static class Boot3 {
    @Bean(BEAN)
    @ConditionalOnMissingBean(name = BEAN)
    org.springframework.boot.actuate.health.HealthIndicator indicator(BeanFactory beans) {
      return () -> {
        Map<String, Object> details = LedgerHealth.details(beans);
        return org.springframework.boot.actuate.health.Health.status(LedgerHealth.status(details))
            .withDetails(details)
            .build();
      };
    }
  }

  static final class IsEnabled implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      Environment properties = context.getEnvironment();
      boolean byDefault =
          properties.getProperty("management.health.defaults.enabled", Boolean.class, true);
      return properties.getProperty("management.health.muniment.enabled", Boolean.class, byDefault);
    }
  }
}
