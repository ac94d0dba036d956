import java.time.Duration;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Compacts short segments whose indexes together fit segment.index.bytes, whereas the merged segment's index does not. */
public class Reproducer {
  static final int KEYS = 140;
  static final int DUPLICATES = 20;

  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--control"), cluster -> {
      Node node = cluster.node(1, "broker,controller", "log.cleaner.backoff.ms=500").start();
      // The lag keeps the cleaner away until all segments exist.
      cluster.createTopic(node, Map.of("cleanup.policy", "compact", "min.compaction.lag.ms", "86400000", "segment.ms", "1500",
          "segment.index.bytes", cluster.has("--control") ? "10485760" : "1024"));
      // The timestamps are a second apart, so each segment gets two batches and one index entry.
      long start = System.currentTimeMillis() - 3_600_000;
      int records = DUPLICATES + KEYS;
      try (var producer = cluster.producer(Map.of("linger.ms", 0))) {
        for (int i = 0; i < records; i++) {
          String key = "key-" + Math.max(0, i - DUPLICATES);
          producer.send(new ProducerRecord<>("orders", 0, start + 1000L * i, key, "x".repeat(5000))).get();
        }
      }
      System.out.println("Wrote " + records + " records with " + KEYS + " keys");
      cluster.alterTopic("min.compaction.lag.ms", "0");
      if (!cleaningFails(cluster, node, "First cleaning")) return false;
      node.printLog("IllegalArgumentException", 1);
      node.printLog("LogSegment.append(", 2);
      node.stop();
      node.start();
      cleaningFails(cluster, node, "After a restart");
      return true;
    });
  }

  static boolean cleaningFails(Cluster cluster, Node node, String label) throws Exception {
    Cluster.await("the cleaner", () -> node.logged("as uncleanable") || node.logged("cleaned log orders-0"));
    boolean failed = node.logged("as uncleanable");
    Cluster.require(!failed || Cluster.within(Duration.ofSeconds(5), () -> node.logged("Attempt to append to a full")),
        "the cleaner failed for another reason");
    System.out.println(label + ": " + (failed ? "marked as uncleanable, " : "") + cluster.read().size() + " records, expected " + KEYS);
    return failed;
  }
}
