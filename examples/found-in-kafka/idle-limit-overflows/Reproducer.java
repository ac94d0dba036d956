import java.util.Set;

/** Starts a node whose connections should never be closed as idle. */
public class Reproducer {
  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--control"), cluster -> {
      long limit = cluster.has("--control") ? Integer.MAX_VALUE : Long.MAX_VALUE;
      Node node = cluster.node(1, "broker,controller", "connections.max.idle.ms=" + limit, "initial.broker.registration.timeout.ms=20000");
      boolean started = node.tryStart();
      System.out.println("With connections.max.idle.ms=" + limit + ", Kafka " + (started ? "runs" : "exits"));
      node.printLog("removed from selector", 2);
      node.printLog("unable to register", 1);
      Cluster.require(started || node.logged("unable to register"), "the node exited for another reason");
      return !started;
    });
  }
}
