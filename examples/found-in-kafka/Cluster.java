import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Kafka nodes on loopback ports in a temporary directory, and clients for the partition orders-0. */
final class Cluster {
  static final TopicPartition PARTITION = new TopicPartition("orders", 0);
  private static final Duration STEP_TIMEOUT = Duration.ofMinutes(3);
  private static final Duration RUN_TIMEOUT = Duration.ofMinutes(15);

  interface Experiment {
    /** Returns whether the bug occurred. Throws if the conditions could not be set up. */
    boolean run(Cluster cluster) throws Exception;
  }

  final Path directory;
  final Path jars;
  final String id = Uuid.randomUuid().toString();
  final int controllerPort = freePort();
  private final List<String> options;
  private final List<String> brokers = new ArrayList<>();
  private final ConcurrentLinkedDeque<AutoCloseable> cleanups = new ConcurrentLinkedDeque<>();
  private Admin admin;

  private Cluster(String[] arguments) throws IOException {
    directory = Path.of(arguments[0]);
    jars = Path.of(arguments[1]);
    options = List.of(arguments).subList(2, arguments.length);
  }

  /** Runs an experiment with the arguments from reproduce.sh, and exits. Every experiment also accepts --keep. */
  static void run(String[] arguments, Set<String> knownOptions, Experiment experiment) {
    try {
      var cluster = new Cluster(arguments);
      Runtime.getRuntime().addShutdownHook(new Thread(cluster::cleanUp));
      for (String option : cluster.options) {
        require(option.equals("--keep") || knownOptions.contains(option), "unknown option " + option);
      }
      new Thread(Cluster::exitAfterTimeout).start();
      cluster.loggingProperties("off").forEach(System::setProperty);
      System.out.println("Kafka " + version());
      boolean occurred = experiment.run(cluster);
      System.out.println(occurred ? "The bug occurred." : "Kafka behaved correctly.");
      System.exit(occurred ? 1 : 0);
    } catch (Throwable error) {
      System.err.println("Could not set up the conditions; --keep preserves the nodes' logs.");
      error.printStackTrace();
      System.exit(2);
    }
  }

  private static String version() throws IOException {
    var properties = new Properties();
    properties.load(Admin.class.getResourceAsStream("/kafka/kafka-version.properties"));
    return properties.getProperty("version");
  }

  private static void exitAfterTimeout() {
    try {
      Thread.sleep(RUN_TIMEOUT.toMillis());
      System.err.println("The run timed out.");
    } catch (InterruptedException error) {
      error.printStackTrace();
    }
    System.exit(2);
  }

  /** Registers an action for the exit. The last one registered runs first. */
  void atExit(AutoCloseable cleanup) {
    cleanups.push(cleanup);
  }

  private void cleanUp() {
    if (has("--keep")) System.out.println("Logs and data are in " + directory);
    else cleanups.addLast(() -> command("rm", "-rf", "--one-file-system", directory));
    for (AutoCloseable cleanup; (cleanup = cleanups.poll()) != null; ) {
      try {
        cleanup.close();
      } catch (Exception error) {
        System.err.println("Cleanup failed: " + error);
      }
    }
  }

  boolean has(String option) {
    return options.contains(option);
  }

  /** Returns system properties that log to the console with Log4j 1 (Kafka 3), Log4j 2 (Kafka 4) or slf4j-simple. */
  Map<String, String> loggingProperties(String level) throws IOException {
    Path log4j1 = Files.writeString(directory.resolve("log4j-" + level + ".properties"), """
        log4j.rootLogger=%s, out
        log4j.appender.out=org.apache.log4j.ConsoleAppender
        log4j.appender.out.layout=org.apache.log4j.PatternLayout
        log4j.appender.out.layout.ConversionPattern=%%d %%p %%c - %%m%%n
        """.formatted(level));
    Path log4j2 = Files.writeString(directory.resolve("log4j2-" + level + ".properties"), """
        rootLogger=%s, out
        appender.out.type=Console
        appender.out.name=out
        appender.out.layout.type=PatternLayout
        appender.out.layout.pattern=%%d %%p %%c - %%m%%n
        """.formatted(level));
    boolean hasLog4j2 = ClassLoader.getSystemResource("org/apache/logging/log4j/core/Logger.class") != null;
    return Map.of(
        hasLog4j2 ? "log4j2.configurationFile" : "log4j.configuration", (hasLog4j2 ? log4j2 : log4j1).toUri().toString(),
        "org.slf4j.simpleLogger.defaultLogLevel", level);
  }

  /** Formats a node without starting it. Node 1 must be the controller. A setting has the form key=value. */
  Node node(int nodeId, String roles, String... settings) throws Exception {
    var node = new Node(this, nodeId, roles, List.of(), settings);
    if (roles.contains("broker")) brokers.add(node.address);
    return node;
  }

  private Map<String, Object> clientConfig(Map<String, Object> settings) {
    var config = new HashMap<>(settings);
    config.put("bootstrap.servers", String.join(",", brokers));
    return config;
  }

  Admin admin() {
    if (admin == null) admin = Admin.create(clientConfig(Map.of()));
    return admin;
  }

  KafkaProducer<String, String> producer(Map<String, Object> settings) {
    return new KafkaProducer<>(clientConfig(settings), new StringSerializer(), new StringSerializer());
  }

  /** Creates the topic with one replica, on the given broker. */
  void createTopic(Node broker, Map<String, String> config) throws Exception {
    admin().createTopics(List.of(new NewTopic(PARTITION.topic(), Map.of(0, List.of(broker.id))).configs(config))).all().get();
    awaitLeader();
  }

  void alterTopic(String key, String value) throws Exception {
    var topic = new ConfigResource(ConfigResource.Type.TOPIC, PARTITION.topic());
    var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
    admin().incrementalAlterConfigs(Map.of(topic, List.of(change))).all().get();
    await("the new " + key, () -> value.equals(admin().describeConfigs(List.of(topic)).all().get().get(topic).get(key).value()));
  }

  void awaitLeader() throws Exception {
    await("a leader", () -> admin().listOffsets(Map.of(PARTITION, OffsetSpec.latest())).all().get() != null);
  }

  /** Writes records with acks=all, each in its own batch and with a later timestamp than the one before. */
  void write(int count, int bytes) throws Exception {
    long start = System.currentTimeMillis() - count;
    try (var producer = producer(Map.of("linger.ms", 0))) {
      for (int i = 0; i < count; i++) {
        producer.send(new ProducerRecord<>(PARTITION.topic(), 0, start + i, null, "x".repeat(bytes))).get();
      }
    }
  }

  /** Returns the values that a read_committed consumer gets from the start of the partition. */
  List<String> read() throws Exception {
    awaitLeader();
    var config = clientConfig(Map.of("isolation.level", "read_committed", "auto.offset.reset", "earliest"));
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(PARTITION));
      long end = consumer.endOffsets(List.of(PARTITION)).get(PARTITION);
      var values = new ArrayList<String>();
      await("the end of the partition", () -> {
        consumer.poll(Duration.ofMillis(200)).forEach(record -> values.add(record.value()));
        return consumer.position(PARTITION) >= end;
      });
      return values;
    }
  }

  /** Returns whether the condition becomes true in time. A retriable error from Kafka counts as false. */
  static boolean within(Duration timeout, Callable<Boolean> condition) throws Exception {
    for (long start = System.nanoTime(); System.nanoTime() - start < timeout.toNanos(); Thread.sleep(100)) {
      try {
        if (condition.call()) return true;
      } catch (ExecutionException error) {
        if (!(error.getCause() instanceof RetriableException)) throw error;
      }
    }
    return false;
  }

  static void await(String what, Callable<Boolean> condition) throws Exception {
    require(within(STEP_TIMEOUT, condition), "timed out waiting for " + what);
  }

  static void require(boolean condition, String problem) {
    if (!condition) throw new IllegalStateException(problem);
  }

  static void command(Object... words) throws Exception {
    List<String> line = List.of(words).stream().map(Object::toString).toList();
    Process process = new ProcessBuilder(line).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes());
    require(process.waitFor() == 0, String.join(" ", line) + " failed: " + output);
  }

  static int freePort() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      return socket.getLocalPort();
    }
  }
}
