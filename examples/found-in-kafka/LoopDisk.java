import java.nio.file.Files;
import java.nio.file.Path;

/** A file system in an image file in the cluster's temporary directory. Mounting it needs root. */
final class LoopDisk {
  final Path root;
  private final Path image;
  private volatile boolean mounted;

  /** The type is ext4 or xfs. Create the disk before its node, so that the node is stopped before the unmount. */
  LoopDisk(Cluster cluster, String type, int mebibytes) throws Exception {
    root = Files.createDirectory(cluster.directory.resolve("disk"));
    image = cluster.directory.resolve("disk.img");
    cluster.atExit(this::unmount);
    Cluster.command("truncate", "--size", mebibytes + "M", image);
    if (type.equals("ext4")) Cluster.command("mkfs.ext4", "-q", "-b", 4096, "-m", 0, image);
    else Cluster.command("mkfs." + type, "-q", image);
    mount();
  }

  private void mount() throws Exception {
    Cluster.command("mount", "-o", "loop", image, root);
    mounted = true;
  }

  /** Also frees the loop device. */
  private void unmount() throws Exception {
    if (mounted) Cluster.command("umount", root);
    mounted = false;
  }

  /** Keeps what the file system has written to its device, and drops the pages that are only in its cache. */
  void cutPower() throws Exception {
    Path copy = image.resolveSibling("copy.img");
    Cluster.command("cp", "--sparse=always", image, copy);
    unmount();
    Cluster.command("mv", copy, image);
    mount();
  }
}
