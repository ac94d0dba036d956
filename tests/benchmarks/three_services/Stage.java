import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Stage FROM TO: copies a topic with at-least-once delivery, and exits at an error. */
public final class Stage {
  public static void main(String[] topics) throws Exception {
    String servers = System.getenv("BOOTSTRAP_SERVERS");
    Map<String, Object> reading =
        Map.of("bootstrap.servers", servers, "group.id", topics[0], "auto.offset.reset", "earliest", "enable.auto.commit", false);
    Map<String, Object> writing = Map.of("bootstrap.servers", servers, "max.in.flight.requests.per.connection", 1);
    var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
    var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
    consumer.subscribe(List.of(topics[0]));
    while (true) {
      List<Future<?>> sent = new ArrayList<>();
      for (var record : consumer.poll(Duration.ofSeconds(1)))
        sent.add(producer.send(new ProducerRecord<>(topics[1], record.key(), record.value())));
      for (Future<?> one : sent) one.get();
      try {
        if (!sent.isEmpty()) consumer.commitSync();
      } catch (CommitFailedException | RebalanceInProgressException error) {
        System.err.println("the next owner repeats these records: " + error);
      }
    }
  }
}
