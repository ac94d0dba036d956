import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reader seek|read: looks up the end offsets again and again, as Spark does, or only reads. */
public class Reader {
  public static void main(String[] words) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", System.getenv("BOOTSTRAP_SERVERS"), "group.id", "g",
        "enable.auto.commit", "false", "auto.offset.reset", "earliest");
    Consumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of("in"));
    while (consumer.assignment().isEmpty()) consumer.poll(Duration.ofMillis(100));
    System.out.println("ready");
    while (words[0].equals("read")) {
      if (!consumer.poll(Duration.ofSeconds(1)).isEmpty()) consumer.commitAsync();
    }
    while (true) {
      Set<TopicPartition> partitions = consumer.assignment();
      consumer.pause(partitions);
      consumer.seekToBeginning(partitions);
      consumer.poll(Duration.ZERO);
      Thread.sleep(50);
      consumer.seekToEnd(partitions);
      for (TopicPartition partition : partitions) {
        if (consumer.position(partition) == 0) throw new IllegalStateException("the end of " + partition + " is 0");
      }
      Thread.sleep(100);
    }
  }
}
