import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import squall.junit.SquallExtension;

/** Clients with known flaws. */
final class Clients {
  /** Sends without idempotence, and returns the offset. */
  static long send(SquallExtension kafka, String topic, int partition, String value) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "client.id", "orders", "enable.idempotence", false);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      return producer.send(new ProducerRecord<>(topic, partition, null, value)).get().offset();
    }
  }

  /** Polls until the cluster has a finding about its commit. */
  static void commitTooFar(squall.junit.SquallCluster kafka) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "client.id", "billing", "group.id", "billing",
        "auto.offset.reset", "earliest", "enable.auto.commit", false, "fetch.max.wait.ms", 50);
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      while (consumer.poll(Duration.ofMillis(100)).isEmpty()) continue;
      consumer.commitSync(Map.of(new TopicPartition("orders", 0), new OffsetAndMetadata(1000)));
      while (!kafka.impact().at("/application/findings").toString().contains("commit_past_fetched")) consumer.poll(Duration.ofMillis(100));
    }
  }
}
