import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * ShareWorker BOOTSTRAP GROUP TOPIC: a share consumer that releases every tenth record on its first delivery and accepts all others.
 * It prints its events as "[EVENT PID PARTITION OFFSET VALUE]". Workers can append to one file, which then has the order of their events.
 */
public class ShareWorker {
    static final FileOutputStream OUTPUT = new FileOutputStream(FileDescriptor.out);
    static final long PID = ProcessHandle.current().pid();

    static void print(String event, List<ConsumerRecord<String, String>> records) throws IOException {
        StringBuilder lines = new StringBuilder();
        records.forEach(one -> lines.append("[" + event + " " + PID + " " + one.partition() + " " + one.offset() + " " + one.value() + "]\n"));
        OUTPUT.write(lines.toString().getBytes());
    }

    public static void main(String[] arguments) throws IOException {
        Map<String, Object> config = Map.of("bootstrap.servers", arguments[0], "group.id", arguments[1], "share.acknowledgement.mode", "explicit",
            "fetch.max.wait.ms", 100, "max.poll.records", 20, "reconnect.backoff.max.ms", 200, "retry.backoff.max.ms", 200);
        OUTPUT.write(("[started " + PID + " 0 0 0]\n").getBytes());
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[2]));
            while (true) {
                List<ConsumerRecord<String, String>> accepted = new ArrayList<>(), released = new ArrayList<>();
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
                    (record.offset() % 10 == 0 && record.deliveryCount().get() == 1 ? released : accepted).add(record);
                }
                print("released", released);
                print("processed", accepted);
                released.forEach(record -> consumer.acknowledge(record, AcknowledgeType.RELEASE));
                accepted.forEach(record -> consumer.acknowledge(record, AcknowledgeType.ACCEPT));
                for (var result : consumer.commitSync(Duration.ofSeconds(5)).entrySet()) {
                    print(result.getValue().isEmpty() ? "confirmed" : "failed",
                        accepted.stream().filter(record -> record.partition() == result.getKey().partition()).toList());
                }
            }
        }
    }
}
