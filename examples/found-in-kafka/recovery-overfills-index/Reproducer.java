import java.util.Map;
import java.util.Set;

/** Lowers segment.index.bytes below the size of the active segment's index, kills the broker, and starts it twice. */
public class Reproducer {
  static final int RECORDS = 100;
  static final String FULL_INDEX = "IllegalArgumentException: Attempt to append to a full";

  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--control"), cluster -> {
      Node node = cluster.node(1, "broker,controller").start();
      cluster.createTopic(node, Map.of());
      // Each batch is longer than index.interval.bytes. The time index gets 99 entries of 12 bytes.
      cluster.write(RECORDS, 5000);
      String indexBytes = cluster.has("--control") ? "2048" : "1024";
      cluster.alterTopic("segment.index.bytes", indexBytes);
      System.out.println("Wrote " + RECORDS + " records, set segment.index.bytes=" + indexBytes + ", sending SIGKILL");
      node.kill();

      for (int start = 1; start <= 2; start++) {
        if (node.tryStart()) {
          int remaining = cluster.read().size();
          System.out.println("Start " + start + ": Kafka runs, with " + remaining + " records");
          return start > 1 || remaining < RECORDS;
        }
        Cluster.require(node.logged(FULL_INDEX), "Kafka exited for another reason");
        System.out.println("Start " + start + ": Kafka exits");
      }
      node.printLog(FULL_INDEX, 1);
      node.printLog("LogSegment.recover(", 2);
      return true;
    });
  }
}
