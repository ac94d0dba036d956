import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.cli.ConnectDistributed;
import org.apache.kafka.connect.errors.AlreadyExistsException;
import org.apache.kafka.connect.sink.*;

/** Runs a distributed worker with a file sink. Lossy: the task flushes on a timer, and not before Connect commits. */
public class ConnectApp extends SinkConnector {
  public static class Ledger extends SinkTask {
    private final PrintWriter file = new PrintWriter(new FileWriter(System.getenv("SQUALL_SHARED") + "/ledger.txt", true));
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

    public Ledger() throws IOException {}
    public String version() { return "1"; }
    public void start(Map<String, String> settings) { timer.scheduleAtFixedRate(file::flush, 7, 7, TimeUnit.SECONDS); }
    public void put(Collection<SinkRecord> orders) { orders.forEach(order -> file.println(order.value())); }
    public void flush(Map<TopicPartition, OffsetAndMetadata> offsets) { if (System.getenv("FIXED").equals("true")) file.flush(); }
    public void stop() { timer.shutdown(); file.close(); }
  }

  public String version() { return "1"; }
  public ConfigDef config() { return new ConfigDef(); }
  public Class<Ledger> taskClass() { return Ledger.class; }
  public List<Map<String, String>> taskConfigs(int count) { return List.of(Map.of()); }
  public void start(Map<String, String> settings) {}
  public void stop() {}

  public static void main(String[] arguments) throws InterruptedException {
    // The worker can hang in its shutdown. See docs/reference/frameworks.md.
    Runnable exit = () -> Runtime.getRuntime().halt(1);
    Runtime.getRuntime().addShutdownHook(new Thread(() -> CompletableFuture.delayedExecutor(10, TimeUnit.SECONDS).execute(exit)));
    String converter = "org.apache.kafka.connect.storage.StringConverter";
    var worker = new ConnectDistributed().startConnect(new HashMap<>(Map.of(
        "bootstrap.servers", System.getenv("BOOTSTRAP_SERVERS"), "group.id", "workers", "plugin.discovery", "service_load",
        "key.converter", converter, "value.converter", converter, "offset.flush.interval.ms", "1000",
        "config.storage.topic", "connect-configs", "offset.storage.topic", "connect-offsets", "status.storage.topic", "connect-status")));
    worker.herder().putConnectorConfig("ledger", Map.of("name", "ledger", "connector.class", "ConnectApp", "topics", "orders"), false,
        (error, created) -> { if (error != null && !(error instanceof AlreadyExistsException)) exit.run(); });
    // Connect never restarts a failed task by itself.
    while (true) {
      Thread.sleep(5000);
      for (var task : worker.herder().statusBackingStore().getAll("ledger")) {
        if (task.state().name().equals("FAILED")) worker.herder().restartTask(task.id(), (error, done) -> {});
      }
    }
  }
}
