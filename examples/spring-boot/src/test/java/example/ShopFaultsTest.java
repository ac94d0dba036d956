package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import squall.junit.SquallCluster;

@SpringBootTest
class ShopFaultsTest {
  @RegisterExtension
  static final SquallCluster kafka = SquallCluster.builder().topic("orders").build();

  @Autowired Shop shop;

  @Test
  void anOrderIsShippedWhileTheLeaderRestarts() throws Exception {
    kafka.inject("restart", Map.of("node", "leader(orders/0)", "for", "10m"));
    shop.place("1");
    assertEquals("1", shop.nextShipment());
  }

  @Test
  void aLostResponseDoesNotShipAnOrderTwice() throws Exception {
    kafka.inject("response_drop", Map.of("api", "Produce"));
    shop.place("2");
    shop.place("3");
    assertEquals("2", shop.nextShipment());
    assertEquals("3", shop.nextShipment());
  }
}
