// Relay BOOTSTRAP GROUP_PROTOCOL FLAW: copies "input" to "output" at least once. FLAW is none, slow (its first batch takes longer than the
// poll interval) or ahead (it commits one offset too far).
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public final class Relay {
    public static void main(String[] arguments) throws InterruptedException {
        boolean slow = arguments[2].equals("slow");
        int excess = arguments[2].equals("ahead") ? 1 : 0;
        Producer<String, String> producer = new KafkaProducer<>(Map.of("bootstrap.servers", arguments[0], "compression.type", "gzip"),
                new StringSerializer(), new StringSerializer());
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "group.id", "relay", "group.protocol", arguments[1],
                "client.id", "relay", "enable.auto.commit", false, "auto.offset.reset", "earliest", "max.poll.interval.ms", slow ? 4000 : 120_000);
        Consumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("input"));
        while (true) {
            ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
            if (records.isEmpty()) continue;
            if (slow) Thread.sleep(7000);
            slow = false;
            Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
            for (var record : records) {
                producer.send(new ProducerRecord<>("output", record.partition(), record.key(), record.value()));
                offsets.put(new TopicPartition("input", record.partition()), new OffsetAndMetadata(record.offset() + 1 + excess));
            }
            producer.flush();
            try {
                consumer.commitSync(offsets);
            } catch (KafkaException error) {
                error.printStackTrace();
            }
        }
    }
}
