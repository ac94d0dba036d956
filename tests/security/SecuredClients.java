// SecuredClients DIRECTORY CLIENT_USER...: Java's clients for cluster_test.py, which describes the commands on standard input.
// DIRECTORY has a USER.properties for each user. The extra command `acls ARGUMENT...` runs kafka-acls.
import java.io.*;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.tools.AclCommand;

public final class SecuredClients {
    static final String TOPIC = "orders";
    static final int PARTITIONS = 3;

    static final class User {
        final String name;
        final Producer<String, String> producer;
        final Consumer<String, String> consumer;

        User(String directory, String user) throws IOException {
            name = user + "-java";
            Properties settings = new Properties();
            try (Reader file = Files.newBufferedReader(Path.of(directory, user + ".properties"))) {
                settings.load(file);
            }
            producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
            settings.putAll(Map.of("group.id", name, "auto.offset.reset", "earliest", "enable.auto.commit", "false"));
            consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
            consumer.subscribe(List.of(TOPIC));
        }

        Void exchange(String round) throws Exception {
            String value = name + " " + round;
            for (int i = 0; i < PARTITIONS; ++i) producer.send(new ProducerRecord<>(TOPIC, i, null, value)).get();
            Set<Integer> seen = new HashSet<>();
            while (seen.size() < PARTITIONS) {
                for (var record : consumer.poll(Duration.ofMillis(200))) {
                    if (record.value().equals(value)) seen.add(record.partition());
                }
            }
            consumer.commitSync();
            return null;
        }

        void expectDenials() throws Exception {
            try {
                producer.send(new ProducerRecord<>(TOPIC, name)).get();
                throw new AssertionError(name + " wrote a record");
            } catch (ExecutionException error) {
                if (!(error.getCause() instanceof AuthorizationException)) throw error;
            }
            try {
                while (consumer.poll(Duration.ofMillis(200)).isEmpty()) continue;
                throw new AssertionError(name + " read a record");
            } catch (AuthorizationException expected) {
                producer.close(Duration.ZERO);
            }
        }
    }

    static void serve(String directory, List<String> names) throws Exception {
        ExecutorService threads = Executors.newCachedThreadPool();
        List<User> users = new ArrayList<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; System.out.println("done")) {
            String[] words = line.split(" ");
            if (words[0].equals("acls")) {
                AclCommand.main(Arrays.copyOfRange(words, 1, words.length));
            } else if (words[0].equals("denied")) {
                new User(directory, words[1]).expectDenials();
            } else {
                if (users.isEmpty()) for (String name : names) users.add(new User(directory, name));
                List<Future<Void>> results = new ArrayList<>();
                for (User user : users) results.add(threads.submit(() -> user.exchange(words[1])));
                for (var result : results) result.get();
            }
        }
    }

    public static void main(String[] arguments) {
        try {
            serve(arguments[0], List.of(arguments).subList(1, arguments.length));
        } catch (Throwable error) {
            error.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }
}
