import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.TopicPartitionReplica;

/** A controller, and a broker that moves orders-0 between its two log directories. */
final class TwoDirectories {
  final Node controller;
  final Node broker;
  private final Cluster cluster;
  private final Path first;
  private final Path second;

  TwoDirectories(Cluster cluster) throws Exception {
    this.cluster = cluster;
    first = cluster.directory.resolve("a");
    second = cluster.directory.resolve("b");
    controller = cluster.node(1, "controller").start();
    broker = cluster.node(2, "broker", "log.dirs=" + first + "," + second, "log.segment.delete.delay.ms=0").start();
    cluster.createTopic(broker, Map.of());
  }

  Path current() {
    return Files.exists(first.resolve("orders-0")) ? first : second;
  }

  Path other(Path directory) {
    return directory.equals(first) ? second : first;
  }

  /** Starts a move. A move to the replica's current directory cancels the one in progress. */
  void moveTo(Path directory) throws Exception {
    cluster.admin().alterReplicaLogDirs(Map.of(new TopicPartitionReplica("orders", 0, broker.id), directory.toString())).all().get();
  }

  /** Prints whether the partition still has its records and can still be moved. */
  void printAftermath() throws Exception {
    Path target = other(current());
    moveTo(target);
    boolean moved = Cluster.within(Duration.ofMinutes(1), () -> current().equals(target));
    System.out.println("A later move " + (moved ? "completes" : "hangs") + ", and the partition has " + cluster.read().size() + " records");
  }
}
