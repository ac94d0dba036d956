// WithJava producer|consumer: writes numbered records to `out`, or prints the ids of those in `in`.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class WithJava {
  public static void main(String[] arguments) throws InterruptedException {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", System.getenv("BOOTSTRAP_SERVERS"));
    if (arguments[0].equals("producer")) {
      produce(settings);
    } else {
      consume(settings);
    }
  }

  private static void produce(Properties settings) throws InterruptedException {
    settings.put("acks", "all");
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (long number = 0; ; ++number) {
        producer.send(new ProducerRecord<>("out", "key-" + number, "record-" + number));
        Thread.sleep(250);
      }
    }
  }

  private static void consume(Properties settings) {
    settings.put("group.id", "readers");
    settings.put("auto.offset.reset", "earliest");
    // An automatic commit would store the old topic's leader epoch under the new topic, which also stalls the fixed release.
    settings.put("enable.auto.commit", "false");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("in"));
      while (true) {
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
          System.out.println("got " + record.value());
          consumer.commitAsync(Map.of(new TopicPartition("in", record.partition()), new OffsetAndMetadata(record.offset() + 1)), null);
        }
      }
    }
  }
}
