import java.nio.file.Path;
import java.util.Set;

/** Cancels moves between log directories while the broker copies the records, until a cancellation meets an append. */
public class Reproducer {
  static final int RECORDS = 40;
  static final int ATTEMPTS = 200;

  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of(), cluster -> {
      var nodes = new TwoDirectories(cluster);
      cluster.write(RECORDS, 900_000);
      for (int attempt = 1; attempt <= ATTEMPTS; attempt++) {
        Path source = nodes.current();
        nodes.moveTo(nodes.other(source));
        Thread.sleep(attempt % 20);
        nodes.moveTo(source);
        if (nodes.broker.logged("ReplicaAlterLogDirsThread.reassignmentState")) {
          System.out.println("Wrote " + RECORDS + " records; cancellation " + attempt + " hit the race");
          nodes.broker.printLog("Unexpected error occurred while processing data", 5);
          nodes.broker.printLog("marked as failed", 1);
          nodes.printAftermath();
          return true;
        }
      }
      System.out.println("None of " + ATTEMPTS + " cancellations hit the race");
      return false;
    });
  }
}
