import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.Set;

/** Restarts a killed broker while it cannot write a producer snapshot, and counts the records that remain. */
public class Reproducer {
  static final int RECORDS = 1000;

  public static void main(String[] arguments) {
    Cluster.run(arguments, Set.of("--ext4"), cluster -> {
      LoopDisk disk = cluster.has("--ext4") ? new LoopDisk(cluster, "ext4", 48) : null;
      Path data = (disk == null ? cluster.directory : disk.root).resolve("data");
      Node node = cluster.node(1, "broker,controller", "log.dirs=" + data).start();
      cluster.createTopic(node, Map.of("flush.messages", "1"));
      cluster.write(RECORDS, 100);
      Path segment = data.resolve("orders-0/00000000000000000000.log");
      System.out.println("Before SIGKILL: " + cluster.read().size() + " records, segment of " + Files.size(segment) + " bytes");
      node.kill();

      // Every write to /dev/full fails with ENOSPC.
      Path obstacle = disk != null ? fill(disk)
          : Files.createSymbolicLink(segment.resolveSibling("%020d.snapshot".formatted(RECORDS)), Path.of("/dev/full"));
      boolean started = node.tryStart();
      System.out.println("Start without space: Kafka " + (started ? "runs" : "exits") + ", segment of " + Files.size(segment) + " bytes");
      String deletion = "Found invalid offset during recovery";
      String noSpace = "No space left on device";
      Cluster.require(node.logged(deletion) || node.logged(noSpace), "no write failed");
      node.printLog(node.logged(deletion) ? deletion : noSpace, 1);
      node.kill();

      Files.deleteIfExists(obstacle);
      node.start();
      int remaining = cluster.read().size();
      System.out.println("Start with space: " + remaining + " records, expected " + RECORDS);
      return remaining < RECORDS;
    });
  }

  /** Takes all free blocks, and returns the file that has them. */
  static Path fill(LoopDisk disk) throws Exception {
    Path filler = Files.createFile(disk.root.resolve("filler"));
    // The sync releases blocks that ext4 had only reserved, so one pass is not enough.
    for (int pass = 0; pass < 3; pass++) {
      try (var output = Files.newOutputStream(filler, StandardOpenOption.APPEND)) {
        while (true) output.write(new byte[4096]);
      } catch (IOException full) {
        Cluster.command("sync", "--file-system", disk.root);
      }
    }
    Cluster.require(Files.getFileStore(disk.root).getUsableSpace() == 0, "the disk is not full");
    return filler;
  }
}
