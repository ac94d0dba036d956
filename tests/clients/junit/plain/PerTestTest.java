import static org.junit.jupiter.api.Assertions.*;

import java.util.*;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;
import squall.junit.*;

/** junit_test.py states which of these must fail. */
class PerTestTest {
  @RegisterExtension final SquallCluster kafka = new SquallCluster();

  @Test
  void duplicate() throws Exception {
    Clients.send(kafka, "orders", 0, "1");
    assertEquals(3, kafka.state().at("/partitions/0/replicas").asList().size());
    kafka.inject("response_drop", Map.of("api", "Produce"));
    Clients.send(kafka, "orders", 0, "2");
  }

  @Test
  void noClient() {}

  @Test
  void skipped() {
    Assumptions.abort();
  }

  @Test
  void badFault() {
    kafka.inject("crash", Map.of("node", "broker.7"));
  }
}
