package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import squall.junit.SquallCluster;

@Timeout(120)
class OrdersTest {
  @RegisterExtension
  final SquallCluster kafka = SquallCluster.builder().topic("orders").build();

  /** Stands for your application. */
  static final class OrderService implements AutoCloseable {
    private final KafkaProducer<String, String> producer;

    OrderService(String bootstrapServers) {
      producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrapServers, "client.id", "orders"),
          new StringSerializer(), new StringSerializer());
    }

    /** Returns when the order is stored. */
    void place(String order) throws ExecutionException, InterruptedException {
      producer.send(new ProducerRecord<>("orders", order)).get();
    }

    @Override
    public void close() {
      producer.close();
    }
  }

  @Test
  void ordersSurviveARestartOfTheLeader() throws Exception {
    try (var service = new OrderService(kafka.bootstrapServers())) {
      service.place("1");
      int oldLeader = kafka.leader("orders", 0);
      var fault = kafka.inject("restart", Map.of("node", "leader(orders/0)", "for", "10m"));
      while (kafka.leader("orders", 0) == oldLeader) Thread.sleep(50);
      service.place("2");
      kafka.heal(fault.get("name").asText());
    }
    assertEquals(List.of("1", "2"), storedOrders());
  }

  @Test
  void aLostResponseDoesNotDuplicateAnOrder() throws Exception {
    kafka.inject("response_drop", Map.of("client_id", "orders", "api", "Produce", "nth", 2));
    try (var service = new OrderService(kafka.bootstrapServers())) {
      for (String order : List.of("1", "2", "3")) service.place(order);
    }
    var impact = kafka.impact();
    assertEquals(1, impact.at("/faults/0/effects").asInt());
    assertEquals(3, impact.get("records_acked").asInt());
    assertEquals(List.of("1", "2", "3"), storedOrders());
  }

  @Test
  void aRejectedOrderIsReported() throws Exception {
    kafka.inject("request_error", Map.of("api", "Produce", "error", "MESSAGE_TOO_LARGE", "count", 0));
    try (var service = new OrderService(kafka.bootstrapServers())) {
      var failure = assertThrows(ExecutionException.class, () -> service.place("1"));
      assertInstanceOf(RecordTooLargeException.class, failure.getCause());
      kafka.healAll();
      service.place("2");
    }
    assertEquals(List.of("2"), storedOrders());
  }

  private List<String> storedOrders() {
    var partition = new TopicPartition("orders", 0);
    Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrapServers(), "client.id", "test", "fetch.max.wait.ms", 10);
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seek(partition, 0);
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      var orders = new ArrayList<String>();
      while (consumer.position(partition) < end) consumer.poll(Duration.ofSeconds(1)).forEach(record -> orders.add(record.value()));
      return orders;
    }
  }
}
