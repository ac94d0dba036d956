// Java's clients, with their own settings, against a cluster: JavaClient BOOTSTRAP PROTOCOL... Each protocol is one of groups: classic, consumer.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

public final class JavaClient {
    static final int RECORDS = 1000;
    static final int PARTITIONS = 6;
    static final String TOPIC = "java";

    static void expect(Object right, Object got, String what) {
        if (!right.equals(got)) throw new AssertionError(what + ": " + got + " instead of " + right);
    }

    // As in Kafka, the broker that responds may not have applied the latest metadata yet.
    static void expectSoon(Object right, java.util.concurrent.Callable<Object> read, String what) throws Exception {
        for (int attempt = 0; attempt < 100; ++attempt, Thread.sleep(100)) {
            try {
                if (right.equals(read.call())) return;
            } catch (java.util.concurrent.ExecutionException error) {
                if (!(error.getCause() instanceof org.apache.kafka.common.errors.UnknownTopicOrPartitionException)) throw error;
            }
        }
        expect(right, read.call(), what);
    }

    // Adds each system property client.KEY as the setting KEY.
    static Map<String, Object> withSystemSettings(Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        for (String name : System.getProperties().stringPropertyNames()) {
            if (name.startsWith("client.")) all.put(name.substring("client.".length()), System.getProperty(name));
        }
        return all;
    }

    static void administer(Admin admin) throws Exception {
        admin.createTopics(List.of(new NewTopic(TOPIC, Optional.of(PARTITIONS), Optional.empty()))).all().get();
        ConfigResource topic = new ConfigResource(ConfigResource.Type.TOPIC, TOPIC);
        AlterConfigOp set = new AlterConfigOp(new ConfigEntry("retention.ms", "86400000"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(topic, List.of(set))).all().get();
        expectSoon("86400000", () -> admin.describeConfigs(List.of(topic)).all().get().get(topic).get("retention.ms").value(), "retention.ms");
        expectSoon(PARTITIONS, () -> admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions().size(), "partitions");
    }

    static void produce(String servers) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "compression.type", "lz4");
        try (Producer<String, String> producer = new KafkaProducer<>(withSystemSettings(settings), new StringSerializer(), new StringSerializer())) {
            List<java.util.concurrent.Future<RecordMetadata>> sent = new ArrayList<>();
            for (int i = 0; i < RECORDS; ++i) sent.add(producer.send(new ProducerRecord<>(TOPIC, "k" + i, "v" + i)));
            for (var one : sent) one.get();
        }
    }

    static void consume(String servers, String protocol, Admin admin) throws Exception {
        String group = "java-" + protocol;
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", servers, "group.id", group, "auto.offset.reset", "earliest"));
        if (!protocol.equals("classic")) settings.put("group.protocol", protocol);
        Set<String> read = new HashSet<>();
        long end = System.nanoTime() + Duration.ofSeconds(60).toNanos();
        try (Consumer<String, String> consumer = new KafkaConsumer<>(withSystemSettings(settings), new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(TOPIC));
            while (read.size() < RECORDS && System.nanoTime() < end) {
                for (var record : consumer.poll(Duration.ofMillis(200))) {
                    if (!read.add(record.key() + record.value())) throw new AssertionError(record + " was read twice");
                }
            }
            consumer.commitSync();
        }
        expect(RECORDS, read.size(), "records read by " + group);
        long committed = 0;
        for (var offset : admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().values()) committed += offset.offset();
        expect((long) RECORDS, committed, "offsets committed by " + group);
        expect(0, admin.describeConsumerGroups(List.of(group)).all().get().get(group).members().size(), "members left in " + group);
        admin.deleteConsumerGroups(List.of(group)).all().get();
    }

    static Producer<String, String> transactionalProducer(String servers, String id) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "transactional.id", id, "retry.backoff.ms", 20);
        Producer<String, String> producer = new KafkaProducer<>(withSystemSettings(settings), new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    // Leaves a transaction open that has `value` in every partition and `offset` for the consumer's group.
    static void begin(Producer<String, String> producer, Consumer<String, String> consumer, String topic, String value, long offset) {
        producer.beginTransaction();
        for (int i = 0; i < PARTITIONS; ++i) producer.send(new ProducerRecord<>(topic, i, "key", value));
        producer.sendOffsetsToTransaction(Map.of(new TopicPartition(TOPIC, 0), new OffsetAndMetadata(offset)), consumer.groupMetadata());
        producer.flush();
    }

    // Clients from 4.0 use transaction.version 2, and older ones the earlier protocol.
    static void transact(String servers, Admin admin) throws Exception {
        String name = "transactions-" + UUID.randomUUID();
        admin.createTopics(List.of(new NewTopic(name, Optional.of(PARTITIONS), Optional.empty()))).all().get();
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", name, "isolation.level", "read_committed",
                "auto.offset.reset", "earliest", "enable.auto.commit", false, "fetch.max.wait.ms", 50);
        try (Consumer<String, String> consumer = new KafkaConsumer<>(withSystemSettings(settings), new StringDeserializer(), new StringDeserializer());
                Producer<String, String> zombie = transactionalProducer(servers, name)) {
            begin(zombie, consumer, name, "first", 1);
            zombie.commitTransaction();
            begin(zombie, consumer, name, "aborted", 2);
            zombie.abortTransaction();
            begin(zombie, consumer, name, "fenced", 3);
            TransactionDescription open = admin.describeTransactions(List.of(name)).description(name).get();
            expect(TransactionState.ONGOING, open.state(), "transaction state");
            expect(PARTITIONS + 1, open.topicPartitions().size(), "partitions in the transaction");
            TopicPartition input = new TopicPartition(TOPIC, 0);
            try (Producer<String, String> successor = transactionalProducer(servers, name)) {
                try {
                    zombie.commitTransaction();
                    throw new AssertionError("a fenced producer committed");
                } catch (ProducerFencedException | InvalidProducerEpochException expected) {
                    expect(1L, consumer.committed(Set.of(input)).get(input).offset(), "offset after two aborts");
                }
                begin(successor, consumer, name, "last", 4);
                successor.commitTransaction();
            }
            expect(4L, consumer.committed(Set.of(input)).get(input).offset(), "offset after the last commit");
            Map<TopicPartition, List<String>> read = new HashMap<>();
            for (int i = 0; i < PARTITIONS; ++i) read.put(new TopicPartition(name, i), new ArrayList<>());
            consumer.assign(read.keySet());
            long end = System.nanoTime() + Duration.ofSeconds(60).toNanos();
            while (!read.values().stream().allMatch(values -> values.contains("last")) && System.nanoTime() < end) {
                for (var record : consumer.poll(Duration.ofMillis(200))) read.get(new TopicPartition(name, record.partition())).add(record.value());
            }
            read.forEach((partition, values) -> expect(List.of("first", "last"), values, "records of " + partition));
        }
    }

    public static void main(String[] arguments) throws Exception {
        String servers = arguments[0];
        try (Admin admin = Admin.create(withSystemSettings(Map.of("bootstrap.servers", servers)))) {
            administer(admin);
            produce(servers);
            for (String protocol : Arrays.copyOfRange(arguments, 1, arguments.length)) consume(servers, protocol, admin);
            transact(servers, admin);
            admin.deleteTopics(List.of(TOPIC)).all().get();
        }
        System.out.println("passed");
    }
}
