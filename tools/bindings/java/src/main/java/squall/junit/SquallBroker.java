package squall.junit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * One real {@code squall-broker} on a free loopback port, without faults or checks.
 *
 * <pre>@RegisterExtension final SquallBroker kafka = SquallBroker.builder().topic("orders").build();</pre>
 */
public final class SquallBroker extends SquallExtension {
  private static final Pattern LISTENING = Pattern.compile("listener-opened.*port=(\\d+)\\s");
  private static final Set<String> RESERVED = Set.of("listeners", "advertised.listeners", "log.dirs", "log.dir", "process.roles");

  private final Map<String, Object> config;
  private final List<Topic> topics;
  private final boolean isShared;
  private int port;

  public static final class Builder {
    private final Map<String, Object> config = new TreeMap<>(QUICK_COORDINATORS);
    private final List<Topic> topics = new ArrayList<>();
    private boolean isShared;

    private Builder() {}

    public Builder topic(String name) {
      return topic(name, 1);
    }

    public Builder topic(String name, int partitions) {
      return topic(name, partitions, Map.of());
    }

    public Builder topic(String name, int partitions, Map<String, ?> topicConfig) {
      topics.add(new Topic(name, partitions, topicConfig));
      return this;
    }

    /** Sets a key of {@code server.properties}. */
    public Builder config(String key, Object value) {
      if (RESERVED.contains(key)) throw new IllegalArgumentException("SquallBroker sets " + key + " itself; remove it");
      config.put(key, value);
      return this;
    }

    /** Keeps the broker until the JVM exits. Classes that inherit its field share its data, and can share a Spring context. */
    public Builder shared() {
      isShared = true;
      return this;
    }

    public SquallBroker build() {
      return new SquallBroker(this);
    }
  }

  /** A broker that creates topics on their first use. */
  public SquallBroker() {
    this(builder());
  }

  private SquallBroker(Builder builder) {
    config = new TreeMap<>(builder.config);
    topics = List.copyOf(builder.topics);
    isShared = builder.isShared;
  }

  public static Builder builder() {
    return new Builder();
  }

  public void createTopic(String name, int partitions) {
    createTopic(name, partitions, Map.of());
  }

  public void createTopic(String name, int partitions, Map<String, ?> topicConfig) {
    server();
    try {
      new Topic(name, partitions, topicConfig).create(port);
    } catch (IOException error) {
      throw new UncheckedIOException("cannot create topic \"" + name + "\"", error);
    }
  }

  @Override
  String launch(ServerProcess process) throws IOException, InterruptedException {
    // The broker binds port 0 and logs the result, so no other process can take the port first.
    var arguments = new ArrayList<>(List.of("--data-dir", process.file("data").toString(),
        "--override", "listeners=PLAINTEXT://127.0.0.1:0"));
    config.forEach((key, value) -> arguments.addAll(List.of("--override", key + "=" + value)));
    process.start("squall-broker", arguments);
    port = Integer.parseInt(process.awaitReady(ServerProcess.LOG, LISTENING).group(1));
    for (String line : process.read(ServerProcess.LOG).split("\n")) {
      if (line.startsWith("squall-broker: warning:")) System.err.println(line); // such as a mistyped key
    }
    for (Topic topic : topics) topic.create(port);
    return "127.0.0.1:" + port;
  }

  @Override
  void checkTest(ExtensionContext test) throws IOException {
    if (!server().isAlive()) throw new AssertionError(server().exitReason() + "\nlog: " + reports(test).resolve(ServerProcess.LOG));
  }

  @Override
  void checkEnd(ExtensionContext owner) throws IOException {
    checkTest(owner);
  }

  @Override
  boolean isShared() {
    return isShared;
  }
}
