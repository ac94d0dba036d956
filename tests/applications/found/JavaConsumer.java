import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A consumer on Kafka's Java client. Arguments: the mode, and the group protocol. */
public class JavaConsumer {
  public static void main(String[] arguments) {
    Map<String, Object> settings = Map.of("bootstrap.servers", System.getenv("BOOTSTRAP_SERVERS"), "group.id", "app",
        "group.protocol", arguments[1], "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("in"));
      while (true) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          System.out.println(record.value().replaceFirst(".*\"id\": ?\"([^\"]+).*", "got $1"));
        }
      }
    }
  }
}
