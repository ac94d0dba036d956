import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;

/** Cancels a move between log directories while the broker waits for the controller to accept it. */
public class Reproducer {
  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--control"), cluster -> {
      var nodes = new TwoDirectories(cluster);
      Node broker = nodes.broker;
      cluster.write(10, 100);
      Path source = nodes.current();
      Thread.sleep(3000); // The broker first reports the new partition's directory to the controller.
      long earlier = requests(broker);

      nodes.controller.signal("STOP");
      nodes.moveTo(nodes.other(source));
      Cluster.await("AssignReplicasToDirs", () -> requests(broker) > earlier);
      boolean cancel = !cluster.has("--control");
      if (cancel) nodes.moveTo(source);
      nodes.controller.signal("CONT");
      System.out.println("Wrote 10 records, and " + (cancel ? "cancelled" : "started") + " a move while the controller was paused");

      // The broker sends the request that reverts the move only after it has handled the first response.
      Cluster.await("the controller's response", () -> cancel ? requests(broker) > earlier + 1 : !nodes.current().equals(source));
      boolean threw = Cluster.within(Duration.ofSeconds(2), () -> broker.logged("ReplicaAlterLogDirsThread.updateReassignmentState"));
      broker.printLog("unexpected callback exception", 5);
      nodes.printAftermath();
      return threw;
    });
  }

  static long requests(Node broker) throws Exception {
    return broker.log().lines().filter(line -> line.contains("sending 1 assignments")).count();
  }
}
