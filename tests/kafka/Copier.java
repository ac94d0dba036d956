// Copier BOOTSTRAP SOURCE TARGET: copies a topic to the same partitions of another in transactions, and aborts some of them at random.
// TARGET is also the group and the transactional id. An error that an abort cannot clear ends the process.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public final class Copier {
    static String target;

    static boolean copy(ConsumerRecords<String, String> records, Consumer<String, String> consumer, Producer<String, String> producer) {
        try {
            for (var record : records) producer.send(new ProducerRecord<>(target, record.partition(), record.key(), record.value()));
            producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
            producer.flush();
            return true;
        } catch (KafkaException error) {
            error.printStackTrace();
            return false;
        }
    }

    public static void main(String[] arguments) {
        Random random = new Random();
        target = arguments[2];
        Producer<String, String> producer = new KafkaProducer<>(Map.of("bootstrap.servers", arguments[0], "transactional.id", target),
                new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "group.id", target, "group.instance.id", "copier",
                "isolation.level", "read_committed", "enable.auto.commit", false, "auto.offset.reset", "earliest");
        Consumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(arguments[1]));
        while (true) {
            ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
            if (records.isEmpty()) continue;
            producer.beginTransaction();
            if (copy(records, consumer, producer) && random.nextInt(10) >= 3) {
                producer.commitTransaction();
                continue;
            }
            producer.abortTransaction();
            // The position comes from the broker, so that an aborted offset that becomes visible loses records.
            Map<TopicPartition, OffsetAndMetadata> committed = consumer.committed(consumer.assignment());
            for (TopicPartition partition : consumer.assignment()) {
                consumer.seek(partition, committed.get(partition) == null ? 0 : committed.get(partition).offset());
            }
        }
    }
}
