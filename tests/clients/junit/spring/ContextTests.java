package example;

import static org.junit.jupiter.api.Assertions.*;

import java.util.*;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ConfigurableApplicationContext;
import squall.junit.*;

/** Classes with equal Spring configurations, which differ only in their servers. */
@SpringBootTest
abstract class ContextTests {
  @Autowired ConfigurableApplicationContext context;
  @Autowired Shop shop;

  void ships(SquallExtension kafka) throws Exception {
    assertEquals(kafka.bootstrapServers(), context.getEnvironment().getProperty("squall.kafka.bootstrap-servers"));
    String order = UUID.randomUUID().toString();
    shop.place(order);
    assertEquals(order, shop.nextShipment());
  }
}

abstract class InheritedCluster extends ContextTests {
  @RegisterExtension
  static final SquallCluster kafka = SquallCluster.builder().brokers(1).topic("orders")
      .expect("forbid_findings", List.of("no_progress", "writes_abandoned", "redelivered_after_rebalance", "request_loop")).build();
  static ConfigurableApplicationContext previous;

  @Test
  void getsANewContext() throws Exception {
    assertTrue(previous == null || !previous.isActive());
    previous = context;
    ships(kafka);
    assertEquals(1, kafka.impact().get("records_acked").asInt());
  }
}

class FirstClusterTest extends InheritedCluster {
  @Nested
  class Inner {
    @Test
    void keepsTheContext(@Autowired ConfigurableApplicationContext inner) {
      assertSame(previous, inner);
    }
  }
}

@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SecondClusterTest extends InheritedCluster {}

abstract class SharedBroker extends ContextTests {
  @RegisterExtension static final SquallBroker kafka = SquallBroker.builder().topic("orders").shared().build();
  static ConfigurableApplicationContext previous;

  @Test
  void sharesTheContext() throws Exception {
    assertTrue(previous == null || previous == context);
    previous = context;
    ships(kafka);
  }
}

class FirstSharedTest extends SharedBroker {}

class SecondSharedTest extends SharedBroker {}

class InstanceFieldTest extends ContextTests {
  @RegisterExtension final SquallBroker kafka = new SquallBroker();

  @Test
  void isRejected() throws Exception {
    ships(kafka);
  }
}
