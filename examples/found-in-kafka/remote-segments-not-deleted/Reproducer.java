import java.io.File;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.config.ConfigResource;

/** Disables a topic's tiered storage while its only replica restarts, and counts the segments left in the remote store. */
public class Reproducer {
  static final String PLUGIN = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage";
  static final String METADATA_MANAGER_READY = "Initialized topic-based RLMM resources successfully";
  static final int REMOTE_SEGMENTS = 5;
  static final Duration DELETION_TIMEOUT = Duration.ofSeconds(20);

  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--stopped", "--control", "--enable-again"), cluster -> {
      Cluster.require(ClassLoader.getSystemResource(PLUGIN.replace('.', '/') + ".class") != null,
          "LocalTieredStorage is missing: add kafka-storage-VERSION-test-fixtures.jar to " + cluster.jars);
      File store = cluster.directory.resolve("store").toFile();
      // Node 1 creates the remote log metadata topic while it is alone, so that topic is always available.
      startTiered(cluster, 1, "broker,controller", store);
      Node broker = startTiered(cluster, 2, "broker", store);
      cluster.createTopic(broker, Map.of("remote.storage.enable", "true", "segment.bytes", "1048576", "local.retention.bytes", "1"));
      cluster.write(REMOTE_SEGMENTS + 1, 900_000);
      Cluster.await("the copies", () -> offset(cluster, OffsetSpec.earliestLocal()) == REMOTE_SEGMENTS);
      Cluster.require(segments(store) == REMOTE_SEGMENTS, "the store has " + segments(store) + " segments");
      report("Before the change", cluster, store);

      if (cluster.has("--control")) disableTiering(cluster);
      else if (cluster.has("--stopped")) disableWhileStopped(cluster, broker);
      else disableDuringRegistration(cluster, broker);
      boolean deleted = becomesEmpty(store);
      report("After the change", cluster, store);
      broker.printLog("Error while stopping the partition", 2);
      if (deleted) return false;

      broker.stop();
      broker.start();
      awaitMetadataManager(broker);
      becomesEmpty(store);
      report("After another restart", cluster, store);
      if (cluster.has("--enable-again")) {
        cluster.alterTopic("remote.storage.enable", "true");
        becomesEmpty(store);
        report("With tiered storage enabled again", cluster, store);
      } else {
        cluster.admin().deleteTopics(List.of("orders")).all().get();
        Cluster.await("the deletion of the topic", () -> !broker.data.resolve("orders-0").toFile().exists());
        becomesEmpty(store);
        System.out.println("After the topic's deletion: " + segments(store) + " remote segments");
      }
      return true;
    });
  }

  static Node startTiered(Cluster cluster, int id, String roles, File store) throws Exception {
    Node node = cluster.node(id, roles,
        "remote.log.storage.system.enable=true",
        "remote.log.storage.manager.class.name=" + PLUGIN,
        "rsm.config.dir=" + store,
        "remote.log.metadata.manager.listener.name=PLAINTEXT",
        "rlmm.config.remote.log.metadata.topic.num.partitions=1",
        "rlmm.config.remote.log.metadata.topic.replication.factor=1",
        "rlmm.config.remote.log.metadata.topic.min.isr=1",
        "remote.log.manager.task.interval.ms=1000",
        "log.retention.check.interval.ms=1000",
        "log.initial.task.delay.ms=1000",
        // The old session must outlast the start of a JVM on a busy machine.
        "broker.session.timeout.ms=45000",
        "initial.broker.registration.timeout.ms=180000").start();
    awaitMetadataManager(node);
    return node;
  }

  static void disableDuringRegistration(Cluster cluster, Node broker) throws Exception {
    broker.kill();
    broker.startWithoutWaiting();
    Cluster.await("a rejected registration", () -> broker.logged("DUPLICATE_BROKER_REGISTRATION"));
    Cluster.await("the old leadership", () -> broker.log().lines().anyMatch(line -> line.matches(".*with leader partitions \\[\\S+:orders-0].*")));
    disableTiering(cluster);
    Cluster.require(!broker.logged("Successfully registered broker"), "the old session expired before the change");
    awaitMetadataManager(broker);
  }

  static void disableWhileStopped(Cluster cluster, Node broker) throws Exception {
    broker.stop();
    disableTiering(cluster);
    broker.start();
    awaitMetadataManager(broker);
  }

  static void disableTiering(Cluster cluster) throws Exception {
    var changes = List.of(
        new AlterConfigOp(new ConfigEntry("remote.storage.enable", "false"), AlterConfigOp.OpType.SET),
        new AlterConfigOp(new ConfigEntry("remote.log.delete.on.disable", "true"), AlterConfigOp.OpType.SET));
    cluster.admin().incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, "orders"), changes)).all().get();
  }

  static void awaitMetadataManager(Node node) throws Exception {
    Cluster.await("the remote log metadata manager of node " + node.id, () -> node.logged(METADATA_MANAGER_READY));
  }

  static boolean becomesEmpty(File store) throws Exception {
    return Cluster.within(DELETION_TIMEOUT, () -> segments(store) == 0);
  }

  /** Counts the segment files under a path. Unlike Files.walk, it tolerates concurrent deletions. */
  static int segments(File path) {
    File[] children = path.listFiles();
    if (children == null) return path.getName().endsWith(".log") ? 1 : 0;
    return Arrays.stream(children).mapToInt(Reproducer::segments).sum();
  }

  static long offset(Cluster cluster, OffsetSpec spec) throws Exception {
    return cluster.admin().listOffsets(Map.of(Cluster.PARTITION, spec)).partitionResult(Cluster.PARTITION).get().offset();
  }

  static void report(String when, Cluster cluster, File store) throws Exception {
    cluster.awaitLeader();
    System.out.println(when + ": " + segments(store) + " remote segments, log start offset " + offset(cluster, OffsetSpec.earliest()));
  }
}
