// Validates properties with Apache Kafka's own classes, without starting a server. See properties_test.py.
//
// Prints a line for each key (scope, name, type, dynamic, default) and an empty line. Then it reads paths of *.broker and *.topic
// properties files from standard input, and prints a verdict for each.
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.server.config.DynamicBrokerConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

public class JudgeProperties {
  static final Map<String, Object> LOG_DEFAULTS = KafkaConfig.fromProps(minimalBroker(), false).extractLogConfigMap();

  public static void main(String[] arguments) throws Exception {
    printKeys("broker", KafkaConfig.configDef());
    printKeys("topic", LogConfig.configDefCopy());
    // The test writes its cases after it has read the keys.
    System.out.println();
    String paths = new String(System.in.readAllBytes());
    for (String path : paths.lines().toList()) System.out.println(verdict(Path.of(path)));
  }

  static void printKeys(String scope, ConfigDef definition) {
    for (ConfigDef.ConfigKey key : definition.configKeys().values()) {
      String fallback = key.hasDefault() && key.defaultValue != null ? ConfigDef.convertToString(key.defaultValue, key.type) : "null";
      boolean dynamic = DynamicBrokerConfig.ALL_DYNAMIC_CONFIGS.contains(key.name);
      System.out.println(String.join("\t", List.of(scope, key.name, key.type.name(), "" + dynamic, fallback)));
    }
  }

  static String verdict(Path path) throws Exception {
    Properties properties = new Properties();
    try (InputStream in = Files.newInputStream(path)) {
      properties.load(in);
    }
    try {
      if (path.toString().endsWith(".topic")) {
        Map<String, String> values = new HashMap<>();
        for (String name : properties.stringPropertyNames()) values.put(name, properties.getProperty(name));
        LogConfig.validate(Map.of(), values, LOG_DEFAULTS, false);
      } else {
        // A starting broker also checks its log defaults.
        Map<String, Object> defaults = KafkaConfig.fromProps(properties, false).extractLogConfigMap();
        LogConfig.validateBrokerLogConfigValues(defaults, false);
        new LogConfig(defaults);
      }
      return "accepted";
    } catch (RuntimeException error) {
      return "rejected: " + String.valueOf(error.getMessage()).replace('\n', ' ');
    }
  }

  static Properties minimalBroker() {
    Properties properties = new Properties();
    properties.putAll(Map.of("process.roles", "broker", "node.id", "1", "controller.listener.names", "CONTROLLER",
        "controller.quorum.voters", "2@127.0.0.1:9093"));
    return properties;
  }
}
