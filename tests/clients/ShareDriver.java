import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.consumer.group.ShareGroupCommand;

/**
 * Runs share consumers and kafka-share-groups for a test, in one JVM. Each line of the standard input is a command with tab-separated
 * arguments, and gets one line of JSON as its result. The program exits at the end of its input.
 */
public class ShareDriver {
    static final Map<String, KafkaShareConsumer<String, String>> consumers = new HashMap<>();
    static final Map<String, List<ConsumerRecord<String, String>>> lastPolled = new HashMap<>();

    static class ToolExit extends Error {}

    public static void main(String[] arguments) throws Exception {
        PrintStream results = System.out;
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        ObjectMapper json = new ObjectMapper();
        for (String line; (line = input.readLine()) != null; ) {
            List<String> words = List.of(line.split("\t"));
            try {
                results.println(json.writeValueAsString(Map.of("result", run(words.get(0), words.get(1), words.subList(2, words.size())))));
            } catch (Exception error) {
                error.printStackTrace();
                results.println(json.writeValueAsString(Map.of("error", error.toString())));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    /** `name` is a consumer's client ID, except for "configure" and "tool", where it is the bootstrap address. */
    static Object run(String command, String name, List<String> rest) throws Exception {
        KafkaShareConsumer<String, String> consumer = consumers.get(name);
        switch (command) {
            case "open" -> open(name, rest.get(0), rest.subList(1, rest.size()));
            case "close" -> consumers.remove(name).close();
            case "acknowledge" -> lastPolled.get(name).stream().filter(record -> rest.contains(record.partition() + ":" + record.offset()))
                .forEach(record -> consumer.acknowledge(record, AcknowledgeType.valueOf(rest.get(0))));
            case "configure" -> configure(name, rest.get(0), rest.subList(1, rest.size()));
            case "poll" -> {
                List<ConsumerRecord<String, String>> records = new ArrayList<>();
                consumer.poll(Duration.ofMillis(100)).forEach(records::add);
                lastPolled.put(name, records);
                return records.stream().map(one -> List.of(one.partition(), one.offset(), one.value(), one.deliveryCount().get())).toList();
            }
            case "commit" -> {
                return consumer.commitSync().values().stream().map(error -> error.map(one -> one.getClass().getSimpleName()).orElse("ok")).toList();
            }
            case "tool" -> {
                return tool(name, rest);
            }
            default -> throw new IllegalArgumentException(command);
        }
        return true;
    }

    static void open(String name, String topic, List<String> settings) {
        Map<String, Object> config = new HashMap<>(Map.of("client.id", name));
        settings.stream().map(one -> one.split("=", 2)).forEach(pair -> config.put(pair[0], pair[1]));
        consumers.put(name, new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer()));
        consumers.get(name).subscribe(List.of(topic));
    }

    static void configure(String bootstrap, String group, List<String> settings) throws Exception {
        List<AlterConfigOp> changes = settings.stream().map(one -> one.split("=", 2))
            .map(pair -> new AlterConfigOp(new ConfigEntry(pair[0], pair[1]), AlterConfigOp.OpType.SET)).toList();
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), changes)).all().get();
        }
    }

    /** Returns the tool's standard output and standard error. */
    static String tool(String bootstrap, List<String> arguments) {
        List<String> all = new ArrayList<>(List.of("--bootstrap-server", bootstrap));
        all.addAll(arguments);
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        PrintStream errors = System.err;
        System.setOut(new PrintStream(output, true));
        System.setErr(System.out);
        Exit.setExitProcedure((code, message) -> {
            throw new ToolExit();
        });
        try {
            ShareGroupCommand.main(all.toArray(String[]::new));
        } catch (ToolExit exit) {
            // The output says what went wrong.
        } finally {
            System.setErr(errors);
        }
        return output.toString();
    }
}
