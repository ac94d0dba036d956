package squall.junit;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;

/** Describes a {@link SquallCluster}. Topics have up to three replicas, of which two must be in sync. */
public final class ClusterBuilder {
  private final Map<String, Object> config = new TreeMap<>();
  private final Map<String, Object> expect = new TreeMap<>();
  private final List<Topic> topics = new ArrayList<>();
  private int brokers = 3;
  private int controllers = 1;

  ClusterBuilder() {}

  public ClusterBuilder brokers(int count) {
    if (count < 1) throw new IllegalArgumentException("a cluster needs at least 1 broker");
    brokers = count;
    return this;
  }

  public ClusterBuilder controllers(int count) {
    controllers = count;
    return this;
  }

  public ClusterBuilder topic(String name) {
    return topic(name, 1);
  }

  public ClusterBuilder topic(String name, int partitions) {
    return topic(name, partitions, Map.of());
  }

  public ClusterBuilder topic(String name, int partitions, Map<String, ?> topicConfig) {
    topics.add(new Topic(name, partitions, topicConfig));
    return this;
  }

  /** Sets a key of every broker's {@code server.properties}. */
  public ClusterBuilder config(String key, Object value) {
    config.put(key, value);
    return this;
  }

  /** Sets a key of the scenario's {@code [expect]} table, such as {@code outage_max} or {@code allow_findings}. */
  public ClusterBuilder expect(String key, Object value) {
    expect.put(key, value);
    return this;
  }

  public SquallCluster build() {
    return new SquallCluster(null, toml());
  }

  String toml() {
    int replicas = Math.min(brokers, 3);
    var settings = new TreeMap<String, Object>(SquallExtension.QUICK_COORDINATORS);
    settings.put("default.replication.factor", replicas);
    settings.put("min.insync.replicas", Math.max(1, replicas - 1));
    settings.putAll(config);
    var text = new StringBuilder("title = \"A cluster for a JUnit test\"\n");
    text.append("expect = " + value(expect) + "\n");
    text.append("[cluster]\nbrokers = " + brokers + "\ncontrollers = " + controllers + "\nconfig = " + value(settings) + "\n");
    for (Topic topic : topics) {
      text.append("[[topic]]\nname = " + value(topic.name()) + "\npartitions = " + topic.partitions() + "\n");
      text.append("replication = " + settings.get("default.replication.factor") + "\nconfig = " + value(topic.config()) + "\n");
    }
    return text.toString();
  }

  /** JSON's strings, numbers, booleans and lists are valid TOML. */
  private static String value(Object value) {
    if (!(value instanceof Map<?, ?> table)) return Json.write(value);
    var text = new StringJoiner(", ", "{", "}");
    table.forEach((key, entry) -> text.add(value(key) + " = " + value(entry)));
    return text.toString();
  }
}
