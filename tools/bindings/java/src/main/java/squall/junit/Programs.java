package squall.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Comparator;
import java.util.List;

/** The jar's programs for this platform, unpacked into a per-user cache. */
record Programs(Path home) {
  private static Programs unpacked;

  static synchronized Programs get() throws IOException {
    if (unpacked != null) return unpacked;
    Json platform = platform();
    Path home = cache().resolve(platform.get("id").asText());
    if (!isComplete(home, platform)) unpack(home, platform);
    unpacked = new Programs(home);
    return unpacked;
  }

  Path path(String program) {
    return home.resolve("bin").resolve(program);
  }

  private static Json platform() throws IOException {
    String system = System.getProperty("os.name");
    String architecture = System.getProperty("os.arch").replace("amd64", "x86_64").replace("arm64", "aarch64");
    if (!system.equals("Linux")) {
      throw new IOException("Squall runs only on Linux, and this is " + system + "; run the tests in a Linux container");
    }
    List<Json> platforms;
    try (InputStream index = resource("index.json")) {
      platforms = Json.parse(new String(index.readAllBytes(), UTF_8)).asList();
    }
    List<String> names = platforms.stream().map(one -> one.get("architecture").asText()).toList();
    if (!names.contains(architecture)) {
      throw new IOException("this squall-junit jar has programs for " + String.join(" and ", names) + ", but not for "
          + architecture + "; give build-jar an archive for each architecture (x86_64, aarch64)");
    }
    return platforms.get(names.indexOf(architecture));
  }

  private static InputStream resource(String name) throws IOException {
    InputStream stream = Programs.class.getResourceAsStream("programs/" + name);
    if (stream == null) throw new IOException("squall-junit lacks " + name + "; build it with tools/packaging/build-jar");
    return stream;
  }

  private static Path cache() throws IOException {
    String chosen = System.getProperty("squall.cache", "");
    if (!chosen.isEmpty()) return privateFolder(Path.of(chosen).toAbsolutePath());
    Path base = Path.of(System.getenv().getOrDefault("XDG_CACHE_HOME", ""));
    if (!base.isAbsolute()) base = Path.of(System.getProperty("user.home"), ".cache");
    // A container's user often has no home.
    boolean isUsable = base.isAbsolute() && Files.isWritable(Files.exists(base) ? base : base.getParent());
    return privateFolder(isUsable ? base.resolve("squall-junit")
        : Path.of(System.getProperty("java.io.tmpdir"), "squall-junit-" + userId()).toAbsolutePath());
  }

  /** Another user who could write here could replace the programs. */
  private static Path privateFolder(Path folder) throws IOException {
    String remedy = "; choose another folder with -Dsquall.cache=DIR";
    try {
      Files.createDirectories(folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    } catch (IOException error) {
      throw new IOException("cannot create Squall's cache " + folder + remedy, error);
    }
    boolean othersCanWrite = ((int) Files.getAttribute(folder, "unix:mode", NOFOLLOW_LINKS) & 022) != 0;
    if (othersCanWrite || !Files.getAttribute(folder, "unix:uid", NOFOLLOW_LINKS).equals(userId())) {
      throw new IOException("Squall's cache " + folder + " is a link, or other users can write to it" + remedy);
    }
    return folder;
  }

  private static Object userId() throws IOException {
    return Files.getAttribute(Path.of("/proc/self"), "unix:uid");
  }

  /** A cache cleaner may have removed single files. */
  private static boolean isComplete(Path home, Json platform) {
    return platform.get("files").asList().stream()
        .allMatch(file -> home.resolve(file.get("path").asText()).toFile().length() == file.get("size").asLong());
  }

  /** The lock admits one JVM at a time. Others never see a partial folder, because it is renamed when it is complete. */
  private static void unpack(Path home, Json platform) throws IOException {
    try (var lock = FileChannel.open(home.resolveSibling("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      lock.lock();
      if (isComplete(home, platform)) return;
      Path partial = home.resolveSibling(home.getFileName() + ".partial");
      delete(partial);
      for (Json file : platform.get("files").asList()) {
        String name = file.get("path").asText();
        Path target = partial.resolve(name);
        Files.createDirectories(target.getParent());
        try (InputStream content = resource(platform.get("architecture").asText() + "/" + name)) {
          Files.copy(content, target);
        }
        String mode = file.get("executable").asBoolean() ? "rwx------" : "rw-------";
        Files.setPosixFilePermissions(target, PosixFilePermissions.fromString(mode));
      }
      delete(home);
      Files.move(partial, home, StandardCopyOption.ATOMIC_MOVE);
    }
  }

  private static void delete(Path folder) throws IOException {
    if (!Files.exists(folder)) return;
    try (var paths = Files.walk(folder)) {
      for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) Files.delete(path);
    }
  }
}
