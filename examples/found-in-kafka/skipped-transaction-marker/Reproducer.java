import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Aborts a transaction while its partition has no leader, commits another one, and reads with read_committed. */
public class Reproducer {
  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of(), cluster -> {
      Node coordinator = cluster.node(1, "broker,controller", "transaction.state.log.num.partitions=1",
          "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1").start();
      var producer = cluster.producer(Map.of("transactional.id", "payments", "max.block.ms", 180_000));
      producer.initTransactions(); // This creates the transaction log while node 1 is the only broker.
      Node leader = cluster.node(2, "broker").start();
      cluster.createTopic(leader, Map.of());

      producer.beginTransaction();
      producer.send(new ProducerRecord<>("orders", "aborted")).get();
      leader.stop();
      Cluster.await("a partition without a leader", () -> {
        var node = cluster.admin().describeTopics(List.of("orders")).allTopicNames().get().get("orders").partitions().get(0).leader();
        return node == null || node.isEmpty();
      });
      producer.abortTransaction();
      Cluster.within(Duration.ofSeconds(5), () -> state(cluster) == TransactionState.COMPLETE_ABORT);
      System.out.println("State while the partition has no leader: " + state(cluster));
      coordinator.printLog("likely deleted already", 1);

      leader.start();
      cluster.awaitLeader();
      producer.beginTransaction();
      producer.send(new ProducerRecord<>("orders", "committed")).get();
      producer.commitTransaction();
      Cluster.await("the commit marker", () -> state(cluster) == TransactionState.COMPLETE_COMMIT);
      Cluster.await("the committed record", () -> cluster.read().contains("committed"));
      List<String> values = cluster.read();
      System.out.println("A read_committed consumer gets " + values + ", expected [committed]");
      return values.contains("aborted");
    });
  }

  static TransactionState state(Cluster cluster) throws Exception {
    return cluster.admin().describeTransactions(List.of("payments")).description("payments").get().state();
  }
}
