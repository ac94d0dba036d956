import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** One unmodified kafka.Kafka process. */
final class Node {
  final int id;
  final String address = "127.0.0.1:" + Cluster.freePort();
  /** The default log directory. The metadata log is in another one. */
  final Path data;
  final Path metadata;
  private final Cluster cluster;
  private final Path home;
  private final Path config;
  private volatile Process process;
  private int starts;

  Node(Cluster cluster, int id, String roles, List<String> formatOptions, String... settings) throws Exception {
    this.cluster = cluster;
    this.id = id;
    home = Files.createDirectory(cluster.directory.resolve("node-" + id));
    data = home.resolve("data");
    metadata = home.resolve("metadata");
    var listeners = new ArrayList<String>();
    if (roles.contains("broker")) listeners.add("PLAINTEXT://" + address);
    if (roles.contains("controller")) listeners.add("CONTROLLER://127.0.0.1:" + cluster.controllerPort);
    // The last line with a key counts, so the settings override these defaults.
    config = Files.writeString(home.resolve("server.properties"), """
        node.id=%d
        process.roles=%s
        listeners=%s
        controller.listener.names=CONTROLLER
        controller.quorum.voters=1@127.0.0.1:%d
        log.dirs=%s
        metadata.log.dir=%s
        log.cleaner.dedupe.buffer.size=2097152
        %s
        """.formatted(id, roles, String.join(",", listeners), cluster.controllerPort, data, metadata,
            String.join("\n", settings)));
    cluster.atExit(this::kill);
    var format = new ArrayList<>(List.of("kafka.tools.StorageTool", "format", "--config", config.toString(), "--cluster-id=" + cluster.id));
    format.addAll(formatOptions);
    launch(format.toArray(String[]::new));
    Cluster.require(process.waitFor() == 0, "could not format node " + id + ":\n" + log());
  }

  private void launch(String... program) throws IOException {
    // setpriv ends the node even if the reproducer is killed with SIGKILL.
    var line = new ArrayList<>(List.of("setpriv", "--pdeathsig", "KILL", System.getProperty("java.home") + "/bin/java",
        "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx256m", "-Djava.io.tmpdir=" + home,
        "-cp", cluster.jars + "/*"));
    cluster.loggingProperties("info").forEach((key, value) -> line.add("-D" + key + "=" + value));
    line.addAll(List.of(program));
    process = new ProcessBuilder(line).directory(home.toFile()).redirectErrorStream(true).redirectOutput(logFile().toFile()).start();
  }

  void startWithoutWaiting() throws IOException {
    starts++;
    launch("kafka.Kafka", config.toString());
  }

  /** Starts the node, and returns false if it exits before it is ready. */
  boolean tryStart() throws Exception {
    startWithoutWaiting();
    Cluster.await("the start of node " + id, () -> !process.isAlive() || logged("Kafka Server started"));
    return process.isAlive();
  }

  Node start() throws Exception {
    Cluster.require(tryStart(), "node " + id + " exited:\n" + String.join("\n", excerpt(" ERROR ", 10)));
    return this;
  }

  /** Makes a controlled shutdown. */
  void stop() throws Exception {
    process.destroy();
    Cluster.await("the exit of node " + id, () -> !process.isAlive());
  }

  void kill() throws InterruptedException {
    if (process != null) process.destroyForcibly().waitFor();
  }

  boolean isAlive() {
    return process.isAlive();
  }

  void signal(String name) throws Exception {
    Cluster.command("bash", "-c", "kill -" + name + " " + process.pid());
  }

  private Path logFile() {
    return home.resolve(starts == 0 ? "format.log" : "start-" + starts + ".log");
  }

  /** Returns the output since the last start. */
  String log() throws IOException {
    return new String(Files.readAllBytes(logFile()));
  }

  boolean logged(String text) throws IOException {
    return log().contains(text);
  }

  private List<String> excerpt(String text, int lines) throws IOException {
    return log().lines().dropWhile(line -> !line.contains(text)).limit(lines).toList();
  }

  /** Prints some lines of the log, from the first one that has the text, without their prefixes. */
  void printLog(String text, int lines) throws IOException {
    for (String line : excerpt(text, lines)) {
      String message = line.replaceFirst("^.*?\\b(INFO|WARN|ERROR) \\S+ - (\\[[^]]*]:? )?", "$1 ");
      System.out.println("  | " + message.replace(cluster.directory + "/", "").replace("\t", "  "));
    }
  }
}
