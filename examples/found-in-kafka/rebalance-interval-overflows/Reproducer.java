import java.util.Set;

/** Starts a node that should never check for preferred leaders. */
public class Reproducer {
  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--control"), cluster -> {
      long interval = cluster.has("--control") ? Integer.MAX_VALUE : Long.MAX_VALUE;
      Node node = cluster.node(1, "broker,controller", "leader.imbalance.check.interval.seconds=" + interval);
      node.startWithoutWaiting();
      // The log grows by megabytes per second, so the node must not run for long.
      Cluster.await("the start, or many checks", () -> node.logged("Kafka Server started") || checks(node) > 50_000);
      node.kill();
      System.out.println("With leader.imbalance.check.interval.seconds=" + interval + ", Kafka "
          + (node.logged("Kafka Server started") ? "has" : "has not") + " started after " + checks(node) + " checks");
      node.printLog("Periodic task electPreferred", 2);
      return checks(node) > 0;
    });
  }

  static long checks(Node node) throws Exception {
    return node.log().lines().filter(line -> line.contains("Periodic task electPreferred")).count();
  }
}
