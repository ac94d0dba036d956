package squall.junit;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.annotation.DirtiesContext.HierarchyMode;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Connects a Spring test's context to the servers in its fields. Only spring-test loads this class, through spring.factories. */
final class SpringSupport implements ContextCustomizerFactory, TestExecutionListener {
  @Override
  public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    Map<String, SquallExtension> servers = serversOf(testClass);
    if (servers.isEmpty()) return null;
    Class<?> owner = testClass;
    while (ClassUtils.isInnerClass(owner)) owner = owner.getEnclosingClass();
    return new BootstrapServers(servers, servers.values().stream().allMatch(SquallExtension::isShared) ? null : owner);
  }

  /** Closes and evicts the context while its servers still run, so that listeners can commit and leave their groups. */
  @Override
  public void beforeTestClass(TestContext test) {
    for (SquallExtension server : serversOf(test.getTestClass()).values()) {
      server.beforeStop(() -> test.markApplicationContextDirty(HierarchyMode.EXHAUSTIVE));
    }
  }

  private static Map<String, SquallExtension> serversOf(Class<?> testClass) {
    var servers = new HashMap<String, SquallExtension>();
    ReflectionUtils.doWithFields(testClass, field -> servers.putIfAbsent(field.getName(), serverIn(field)),
        field -> SquallExtension.class.isAssignableFrom(field.getType()));
    if (ClassUtils.isInnerClass(testClass)) serversOf(testClass.getEnclosingClass()).forEach(servers::putIfAbsent);
    return servers;
  }

  private static SquallExtension serverIn(Field field) throws IllegalAccessException {
    if (!Modifier.isStatic(field.getModifiers()) || !field.isAnnotationPresent(RegisterExtension.class)) {
      throw new IllegalStateException(field.getDeclaringClass().getSimpleName() + "." + field.getName()
          + " must be static and have @RegisterExtension, because a Spring context outlives a test");
    }
    field.setAccessible(true);
    return (SquallExtension) field.get(null);
  }

  /** Part of the context's cache key. An inherited field gets a new server for each class, so the key includes the class. */
  private record BootstrapServers(Map<String, SquallExtension> servers, Class<?> owner) implements ContextCustomizer {
    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
      var properties = new HashMap<String, Object>();
      servers.forEach((name, server) -> {
        try {
          server.start(); // with @TestInstance(PER_CLASS), the context loads before JUnit's callbacks
        } catch (Exception error) {
          throw new IllegalStateException(error.getMessage(), error);
        }
        properties.put("squall." + name + ".bootstrap-servers", server.bootstrapServers());
        if (servers.size() > 1) return;
        for (String client : List.of("", "producer.", "consumer.", "streams.")) {
          properties.put("spring.kafka." + client + "bootstrap-servers", server.bootstrapServers());
        }
      });
      context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("squall", properties));
    }
  }
}
