// GroupReader BOOTSTRAP GROUP TOPIC COUNT: reads COUNT committed records as a member of the group, prints "record PARTITION OFFSET VALUE"
// for each, and commits the offsets after them with their leader epochs. It fails if the group's offsets are missing or out of range.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public final class GroupReader {
    public static void main(String[] arguments) {
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "group.id", arguments[1], "isolation.level", "read_committed",
                "enable.auto.commit", false, "auto.offset.reset", "none", "max.poll.records", 1);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[2]));
            Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
            for (int left = Integer.parseInt(arguments[3]); left > 0;) {
                for (var record : consumer.poll(Duration.ofMillis(200))) {
                    System.out.println("record " + record.partition() + " " + record.offset() + " " + record.value());
                    offsets.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), ""));
                    --left;
                }
            }
            consumer.commitSync(offsets);
        }
    }
}
