import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.config.ConfigResource;

/** Makes a former leader truncate uncommitted records, and then removes voters at the truncated offsets. */
public class Reproducer {
  private static final int RECORDS = 500;

  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--control"), cluster -> {
      var quorum = new DynamicQuorum(cluster, "controller.quorum.fetch.timeout.ms=6000", "metadata.log.max.snapshot.interval.ms=5000");
      Node former = DynamicQuorum.awaitLeader(quorum.nodes);
      Node leader = replaceWithUncommittedRecords(quorum, former);
      Node third = quorum.without(former, leader).get(0);
      Cluster.await("the truncation", () -> former.logged("Truncated to offset"));
      former.printLog("Truncated to offset", 1);

      try (var admin = quorum.admin(leader)) {
        if (cluster.has("--control")) write(admin, "filler", 2 * RECORDS).get();
        for (Node node : List.of(third, former)) admin.removeRaftVoter(node.id, quorum.directoryId(node)).all().get();
      }
      Voters expected = Voters.readBy(leader);
      System.out.println("Leader " + leader.id + " has " + expected);
      Cluster.await("a snapshot after the removals", () -> snapshotEnd(former) > expected.offset);
      Voters actual = Voters.readBy(former);
      System.out.println("Node " + former.id + " has a snapshot up to offset " + snapshotEnd(former) + ", and the voters " + actual.ids);
      if (actual.ids.equals(expected.ids)) return false;

      third.kill(); // An observer that has fetched from the leader since its start rejects pre-votes.
      former.stop();
      former.start();
      System.out.println("After a restart, it has " + Voters.readBy(former));
      leader.kill();
      third.startWithoutWaiting();
      boolean elected = Cluster.within(Duration.ofMinutes(2), () -> DynamicQuorum.isActive(former));
      if (elected) {
        try (var admin = quorum.admin(former)) {
          write(admin, "without-voters", 1).get();
        }
      }
      System.out.println("With the only voter down, node " + former.id + (elected ? " is elected and acknowledges a write" : " is not elected"));
      return true;
    });
  }

  /** Leaves records in the leader's log that its followers lack, and returns the next leader. */
  static Node replaceWithUncommittedRecords(DynamicQuorum quorum, Node leader) throws Exception {
    List<Node> followers = quorum.without(leader);
    var admin = quorum.admin(leader);
    write(admin, "first", 1).get(); // Connects while every node responds.
    for (Node node : followers) node.signal("STOP");
    Thread.sleep(2000); // Their pending fetches expire, and so cannot carry the records.
    write(admin, "uncommitted", RECORDS);
    Cluster.await("the uncommitted records", () -> {
      var segment = leader.metadata.resolve("__cluster_metadata-0/00000000000000000000.log");
      return Files.readString(segment, StandardCharsets.ISO_8859_1).contains("uncommitted");
    });
    leader.signal("STOP");
    admin.close(Duration.ZERO); // A retry would write the records again.
    for (Node node : followers) node.signal("CONT");
    Node next = DynamicQuorum.awaitLeader(followers);
    leader.signal("CONT");
    return next;
  }

  /** Writes metadata records. Client metrics subscriptions need no broker. */
  static KafkaFuture<Void> write(Admin admin, String prefix, int count) {
    var changes = new HashMap<ConfigResource, Collection<AlterConfigOp>>();
    for (int i = 0; i < count; i++) {
      changes.put(new ConfigResource(ConfigResource.Type.CLIENT_METRICS, prefix + i),
          List.of(new AlterConfigOp(new ConfigEntry("interval.ms", "60000"), AlterConfigOp.OpType.SET)));
    }
    return admin.incrementalAlterConfigs(changes).all();
  }

  static long snapshotEnd(Node node) throws IOException {
    try (var files = Files.list(node.metadata.resolve("__cluster_metadata-0"))) {
      return files.map(file -> file.getFileName().toString()).filter(name -> name.matches("\\d+-\\d+\\.checkpoint"))
          .mapToLong(name -> Long.parseLong(name.split("-")[0])).max().orElse(0);
    }
  }

  record Voters(List<String> ids, long offset) {
    /** Returns the last set of voters that the node has logged. */
    static Voters readBy(Node node) throws IOException {
      var line = Pattern.compile("Latest set of voters is (.*) at offset (-?\\d+)").matcher(node.log()).results()
          .reduce((earlier, later) -> later).orElseThrow();
      var ids = Pattern.compile("ReplicaKey[(\\[]id=(\\d+)").matcher(line.group(1)).results().map(id -> id.group(1)).sorted().toList();
      Cluster.require(!ids.isEmpty(), "no voters in " + line.group());
      return new Voters(ids, Long.parseLong(line.group(2)));
    }

    @Override
    public String toString() {
      return "the voters " + ids + " from offset " + offset;
    }
  }
}
