import java.time.Duration;
import java.util.Set;

/** Pauses the leader, removes it while its successor's BeginQuorumEpoch request is in flight, and resumes it. */
public class Reproducer {
  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--control", "--default-timeouts"), cluster -> {
      var quorum = cluster.has("--default-timeouts") ? new DynamicQuorum(cluster)
          : new DynamicQuorum(cluster, "controller.quorum.request.timeout.ms=60000", "controller.quorum.fetch.timeout.ms=6000");
      Node former = DynamicQuorum.awaitLeader(quorum.nodes);
      try (var admin = quorum.admin(former)) {
        admin.describeMetadataQuorum().quorumInfo().get(); // Loads the client's classes, so that the removal is quick.
      }

      former.signal("STOP");
      Node leader = DynamicQuorum.awaitLeader(quorum.without(former));
      if (cluster.has("--control")) {
        former.signal("CONT");
        Thread.sleep(10_000);
      }
      quorum.admin(leader).removeRaftVoter(former.id, quorum.directoryId(former)).all().get();
      former.signal("CONT");
      System.out.println("Leader " + leader.id + " has removed voter " + former.id);

      boolean exited = Cluster.within(Duration.ofSeconds(20), () -> !leader.isAlive());
      System.out.println(exited ? "The leader exits" : "The leader keeps running");
      leader.printLog("Unexpected error in raft IO thread", 5);
      Cluster.require(!exited || leader.logged("Unexpected acknowledgement from non-voter"), "the leader exited for another reason");
      return exited;
    });
  }
}
