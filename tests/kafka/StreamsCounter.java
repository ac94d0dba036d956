// StreamsCounter BOOTSTRAP STATE_DIRECTORY: counts the values in "input" with exactly_once_v2, and writes every new count to "output".
// The records pass through a repartition topic, and the counts are kept in RocksDB with a changelog that is compacted often.
import java.util.*;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.*;

public final class StreamsCounter {
    public static void main(String[] arguments) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("state.dir", arguments[1]);
        settings.put("application.id", "counter");
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("replication.factor", 3);
        settings.put("statestore.cache.max.bytes", 0);
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("main.consumer.group.instance.id", "counter");  // a restart does not wait for the old session to expire
        settings.put("transaction.timeout.ms", 30_000);

        Materialized<String, Long, KeyValueStore<Bytes, byte[]>> store = Materialized.as(Stores.persistentKeyValueStore("counts"));
        store.withLoggingEnabled(Map.of("segment.ms", "500", "min.cleanable.dirty.ratio", "0.01", "delete.retention.ms", "60000"));
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("input").groupBy((key, value) -> value).count(store).toStream().mapValues(count -> count.toString())
                .to("output");

        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
    }
}
