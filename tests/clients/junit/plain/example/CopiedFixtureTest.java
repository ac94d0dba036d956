package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Uses the example's own SquallCluster.java, which needs no squall-junit. */
class CopiedFixtureTest {
  @RegisterExtension
  final SquallCluster kafka = new SquallCluster("src/test/resources/cluster.toml");

  @Test
  void injectsAFault() throws Exception {
    kafka.inject("response_drop", Map.of("api", "Produce", "nth", 1));
    try (var service = new OrdersTest.OrderService(kafka.bootstrapServers())) {
      service.place("1");
    }
    assertEquals(1, kafka.impact().at("/faults/0/effects").asInt());
  }
}
