package muniment.spring;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.annotation.ImportBeanDefinitionRegistrar;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotationMetadata;
import org.springframework.util.ClassUtils;

/**
 * Registers {@link LedgerHealth} as a health indicator, if the application has Actuator. It uses
 * reflection, because Boot 4 moved the interface, and its classes cannot be compiled against for
 * Java 11.
 */
final class HealthRegistrar implements ImportBeanDefinitionRegistrar {
  private static final String BEAN = "munimentHealthIndicator";
  private static final List<String> INTERFACES =
      List.of(
          "org.springframework.boot.health.contributor.HealthIndicator",
          "org.springframework.boot.actuate.health.HealthIndicator");

  private final BeanFactory beans;
  private final ClassLoader loader;
  private final boolean isEnabled;

  HealthRegistrar(BeanFactory beans, ClassLoader loader, Environment environment) {
    this.beans = beans;
    this.loader = loader;
    boolean byDefault =
        environment.getProperty("management.health.defaults.enabled", Boolean.class, true);
    isEnabled =
        environment.getProperty("management.health.muniment.enabled", Boolean.class, byDefault);
  }

  @Override
  public void registerBeanDefinitions(AnnotationMetadata source, BeanDefinitionRegistry registry) {
    for (String name : INTERFACES) {
      if (isEnabled && ClassUtils.isPresent(name, loader) && !registry.containsBeanDefinition(BEAN)) {
        Class<?> type = ClassUtils.resolveClassName(name, loader);
        RootBeanDefinition definition = new RootBeanDefinition(type);
        definition.setInstanceSupplier(() -> indicator(type));
        registry.registerBeanDefinition(BEAN, definition);
      }
    }
  }

  private Object indicator(Class<?> type) {
    InvocationHandler handler =
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "equals" -> proxy == arguments[0];
              case "hashCode" -> System.identityHashCode(proxy);
              case "toString" -> BEAN;
              // The other methods return the health. Their only argument asks for its details.
              default -> health(method.getReturnType(), arguments == null || (Boolean) arguments[0]);
            };
    return Proxy.newProxyInstance(loader, new Class<?>[] {type}, handler);
  }

  private Object health(Class<?> type, boolean withDetails) throws ReflectiveOperationException {
    Map<String, Object> details = LedgerHealth.details(beans);
    Object builder =
        type.getMethod(details.containsKey(LedgerHealth.ERROR) ? "down" : "up").invoke(null);
    if (withDetails) {
      builder.getClass().getMethod("withDetails", Map.class).invoke(builder, details);
    }
    return builder.getClass().getMethod("build").invoke(builder);
  }
}
