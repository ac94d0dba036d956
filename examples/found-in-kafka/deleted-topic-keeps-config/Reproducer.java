import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.config.ConfigResource;

/** Deletes a topic that has a short retention, creates it again without one, and restarts the node. */
public class Reproducer {
  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--control"), cluster -> {
      Node node = cluster.node(1, "broker,controller", "log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=1000").start();
      cluster.createTopic(node, cluster.has("--control") ? Map.of() : Map.of("retention.ms", "1000"));
      cluster.admin().deleteTopics(List.of("orders")).all().get();
      Cluster.await("the deletion", () -> !cluster.admin().listTopics().names().get().contains("orders"));
      cluster.createTopic(node, Map.of());
      cluster.write(10, 100);
      String before = retention(cluster);
      System.out.println("The new topic has retention.ms=" + before + ", and " + cluster.read().size() + " records");

      node.stop();
      node.start();
      cluster.awaitLeader();
      Cluster.within(Duration.ofSeconds(10), () -> node.logged("breach"));
      String after = retention(cluster);
      System.out.println("After a restart it has retention.ms=" + after + ", and " + cluster.read().size() + " records");
      node.printLog("breach", 1);
      return !after.equals(before);
    });
  }

  static String retention(Cluster cluster) throws Exception {
    var topic = new ConfigResource(ConfigResource.Type.TOPIC, "orders");
    return cluster.admin().describeConfigs(List.of(topic)).all().get().get(topic).get("retention.ms").value();
  }
}
