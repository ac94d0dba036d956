import static org.junit.jupiter.api.Assertions.*;

import java.util.*;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;
import squall.junit.*;

/** junit_test.py states which of these must fail. */
@Timeout(120)
@TestMethodOrder(MethodOrderer.MethodName.class)
class PerClassTest {
  @RegisterExtension
  static final SquallCluster kafka = SquallCluster.builder().topic("orders", 2, Map.of("retention.ms", 3_600_000))
      .expect("forbid_findings", List.of("offset_rewind")).build();

  @Test
  void aTypo() throws Exception {
    kafka.inject("response_drop", Map.of("api", "Produce", "client_id", "ordres"));
    Clients.send(kafka, "orders", 0, "1");
  }

  @Test
  void badCommit() throws Exception {
    Clients.commitTooFar(kafka);
  }

  @Test
  void duplicate() throws Exception {
    kafka.inject("response_drop", Map.of("api", "Produce"));
    Clients.send(kafka, "orders", 1, "2");
  }

  @Test
  void leavesFaults() throws Exception {
    kafka.allowIdleFaults();
    kafka.inject("response_drop", Map.of("api", "Produce", "client_id", "nobody"));
    kafka.inject("restart", Map.of("node", "broker.2", "for", "1h"));
    while (!kafka.state().toString().contains("stopped")) Thread.sleep(20);
  }

  @Nested
  class Later {
    @Test
    void healthy() throws Exception {
      assertEquals(List.of(), kafka.state().get("faults").asList());
      for (Json node : kafka.state().get("nodes").asList()) assertTrue(node.get("ready").asBoolean(), node.toString());
      assertEquals(1, Clients.send(kafka, "orders", 0, "3"));
    }
  }
}
