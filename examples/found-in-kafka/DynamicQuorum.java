import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.Uuid;

/** Three running controllers with kraft.version 1, so that voters can be removed. */
final class DynamicQuorum {
  final List<Node> nodes = new ArrayList<>();
  private final Map<Integer, String> addresses = new HashMap<>();
  private final Map<Integer, Uuid> directoryIds = new HashMap<>();

  DynamicQuorum(Cluster cluster, String... settings) throws Exception {
    var voters = new ArrayList<String>();
    for (int id = 1; id <= 3; id++) {
      addresses.put(id, "127.0.0.1:" + Cluster.freePort());
      directoryIds.put(id, Uuid.randomUuid());
      voters.add(id + "@" + addresses.get(id) + ":" + directoryIds.get(id));
    }
    for (int id = 1; id <= 3; id++) {
      nodes.add(new Node(cluster, id, "controller", List.of("--initial-controllers", String.join(",", voters)),
          "listeners=CONTROLLER://" + addresses.get(id), "controller.quorum.voters=",
          "controller.quorum.bootstrap.servers=" + String.join(",", addresses.values()), String.join("\n", settings)));
    }
    for (Node node : nodes) node.startWithoutWaiting();
    for (Node node : nodes) {
      Cluster.await("the registration of node " + node.id, () -> {
        Cluster.require(node.isAlive(), "node " + node.id + " exited");
        return node.logged("Our registration has been persisted");
      });
    }
  }

  Uuid directoryId(Node node) {
    return directoryIds.get(node.id);
  }

  List<Node> without(Node... excluded) {
    return nodes.stream().filter(node -> !List.of(excluded).contains(node)).toList();
  }

  /** Returns a new client that starts from this controller. */
  Admin admin(Node node) {
    return Admin.create(Map.of("bootstrap.controllers", addresses.get(node.id)));
  }

  static boolean isActive(Node node) throws IOException {
    String log = node.log();
    return log.lastIndexOf("Becoming the active controller") > log.lastIndexOf("Renouncing the leadership");
  }

  /** Waits until one of the candidates is the active controller, and returns it. */
  static Node awaitLeader(List<Node> candidates) throws Exception {
    var active = new ArrayList<Node>();
    Cluster.await("an active controller", () -> {
      active.clear();
      for (Node node : candidates) {
        if (isActive(node)) active.add(node);
      }
      return active.size() == 1;
    });
    return active.get(0);
  }
}
