import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Cuts the power shortly after a flushed segment has rolled, and counts the records that retention leaves. */
public class Reproducer {
  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--xfs", "--control"), cluster -> {
      boolean xfs = cluster.has("--xfs");
      var disk = new LoopDisk(cluster, xfs ? "xfs" : "ext4", 320);
      Path data = disk.root.resolve("data");
      Node node = cluster.node(1, "broker,controller", "log.dirs=" + data, "log.flush.offset.checkpoint.interval.ms=1000",
          "log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=1000").start();
      // Without flush.messages, the roll finds unflushed records and syncs the whole segment.
      String flushMessages = cluster.has("--control") ? String.valueOf(Long.MAX_VALUE) : "1";
      cluster.createTopic(node, Map.of("flush.messages", flushMessages, "segment.ms", "600000"));

      // On ext4, the segment must be too short for an index entry before the roll.
      int records = xfs ? 1000 : 10;
      cluster.write(records, 100);
      long roll = System.nanoTime();
      try (var producer = cluster.producer(Map.of())) {
        // This timestamp is more than segment.ms after the first one, which saves the wait for the roll.
        producer.send(new ProducerRecord<>("orders", 0, System.currentTimeMillis() + 660_000, null, "next")).get();
      }
      Path checkpoint = data.resolve("recovery-point-offset-checkpoint");
      Cluster.await("a recovery point after the first segment", () -> Files.readAllLines(checkpoint).stream()
          .anyMatch(line -> line.startsWith("orders 0 ") && Long.parseLong(line.split(" ")[2]) >= records));
      Thread.sleep(1000); // Kafka syncs the directory after it has renamed the checkpoint.
      Path timeIndex = data.resolve("orders-0/00000000000000000000.timeindex");
      System.out.println("Before the power cut: " + describe(timeIndex));

      node.kill();
      disk.cutPower();
      boolean beforeWriteback = Duration.ofNanos(System.nanoTime() - roll).toSeconds() < 20;
      System.out.println("After the power cut: " + describe(timeIndex));
      node.start();
      cluster.awaitLeader();
      String deletion = "due to log retention time";
      Cluster.within(Duration.ofSeconds(40), () -> node.logged(deletion));
      node.printLog(deletion, 1);
      // The control does not flush the record in the second segment, so only the first segment counts.
      long remaining = cluster.read().stream().filter(value -> !value.equals("next")).count();
      System.out.println("Records of the first segment: " + remaining + ", expected " + records);
      Cluster.require(remaining < records || beforeWriteback, "the power cut came so late that Linux may have written the index");
      return remaining < records;
    });
  }

  static String describe(Path timeIndex) throws Exception {
    byte[] entries = Files.readAllBytes(timeIndex);
    if (entries.length < 12) return "empty time index";
    return "time index of " + entries.length + " bytes, last timestamp " + ByteBuffer.wrap(entries).getLong(entries.length - 12);
  }
}
