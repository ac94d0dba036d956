package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import squall.junit.SquallBroker;

@SpringBootTest
class ShopTest {
  @RegisterExtension
  static final SquallBroker kafka = SquallBroker.builder().topic("orders").build();

  @Autowired Shop shop;

  @Test
  void anOrderIsShipped() throws Exception {
    shop.place("1");
    assertEquals("1", shop.nextShipment());
  }
}
