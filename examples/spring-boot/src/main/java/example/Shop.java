package example;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;

/** Stands for your application: it writes orders, and a listener ships them. */
@SpringBootApplication
public class Shop {
  private final BlockingQueue<String> shipments = new LinkedBlockingQueue<>();
  private final KafkaTemplate<String, String> kafka;

  Shop(KafkaTemplate<String, String> kafka) {
    this.kafka = kafka;
  }

  void place(String order) {
    kafka.send("orders", order).join();
  }

  @KafkaListener(topics = "orders", groupId = "shipping")
  void ship(String order) {
    shipments.add(order);
  }

  String nextShipment() throws InterruptedException {
    return shipments.poll(60, TimeUnit.SECONDS);
  }
}
