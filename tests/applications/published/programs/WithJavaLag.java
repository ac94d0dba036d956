// A consumer on the Java client that reports its lag. Arguments: the mode, and the consumer's settings as NAME=VALUE.
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;

public class WithJavaLag {
  private static final Pattern ID = Pattern.compile("\"id\":\\s*\"?([^\",}]+)");
  private static final CountDownLatch closed = new CountDownLatch(1);
  private static volatile boolean stop;

  public static void main(String[] arguments) {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", System.getenv("BOOTSTRAP_SERVERS"));
    settings.put("group.id", "app");
    settings.put("auto.offset.reset", "earliest");
    for (int index = 1; index < arguments.length; ++index) {
      String[] setting = arguments[index].split("=", 2);
      settings.put(setting[0], setting[1]);
    }
    Runtime.getRuntime().addShutdownHook(new Thread(WithJavaLag::awaitClose));
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consume(consumer);
    } finally {
      closed.countDown();
    }
  }

  private static void awaitClose() {
    stop = true;
    try {
      closed.await();
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
  }

  private static void consume(KafkaConsumer<String, String> consumer) {
    consumer.subscribe(List.of("in"));
    Set<TopicPartition> reported = Set.of();
    long reportedAt = System.nanoTime();
    while (!stop) {
      for (var record : consumer.poll(Duration.ofMillis(100))) {
        System.out.println("got " + ID.matcher(record.value()).results().findFirst().orElseThrow().group(1));
      }
      if (!consumer.assignment().equals(reported) || System.nanoTime() - reportedAt > Duration.ofSeconds(1).toNanos()) {
        reported = Set.copyOf(consumer.assignment());
        reportLag(consumer, reported);
        reportedAt = System.nanoTime();
      }
    }
  }

  private static void reportLag(KafkaConsumer<String, String> consumer, Set<TopicPartition> partitions) {
    try {
      var committed = consumer.committed(partitions);
      long lag = 0;
      for (var end : consumer.endOffsets(partitions).entrySet()) {
        var start = committed.get(end.getKey());
        lag += end.getValue() - (start == null ? 0 : start.offset());
      }
      System.err.println("lag " + lag);
    } catch (TimeoutException error) {
      System.err.println("lag unknown: " + error);
    }
  }
}
