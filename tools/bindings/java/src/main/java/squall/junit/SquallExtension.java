package squall.junit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.opentest4j.TestAbortedException;

/** The lifecycle of {@link SquallBroker} and {@link SquallCluster}: per class in a static field, otherwise per test. */
public abstract class SquallExtension implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
  /** Broker settings that shorten the first use of a group or a transaction. */
  static final Map<String, Object> QUICK_COORDINATORS = Map.of(
      "offsets.topic.num.partitions", 1,
      "transaction.state.log.num.partitions", 1,
      "group.initial.rebalance.delay.ms", 0,
      "group.consumer.heartbeat.interval.ms", 500,
      "group.consumer.min.heartbeat.interval.ms", 100,
      "share.coordinator.state.topic.num.partitions", 1,
      "group.share.heartbeat.interval.ms", 500,
      "group.share.min.heartbeat.interval.ms", 100);

  private final Deque<Runnable> clientClosers = new ArrayDeque<>();
  private volatile ServerProcess server;
  private volatile String bootstrapServers;
  private String ownerId; // the class or test whose end stops the server
  private Path reports; // null until something fails

  SquallExtension() {}

  /** The value for a client's {@code bootstrap.servers}. */
  public final String bootstrapServers() {
    server();
    return bootstrapServers;
  }

  /** Starts the server and returns its bootstrap servers. */
  abstract String launch(ServerProcess process) throws IOException, InterruptedException;

  /** Checks a test after which the server keeps running. */
  abstract void checkTest(ExtensionContext test) throws IOException, InterruptedException;

  /** The last check, at the end of the class or test that owns the server. */
  abstract void checkEnd(ExtensionContext owner) throws IOException, InterruptedException;

  void beginTest(ExtensionContext test) {}

  /** Whether the server runs until the JVM exits. */
  boolean isShared() {
    return false;
  }

  @Override
  public final synchronized void beforeAll(ExtensionContext context) throws IOException, InterruptedException {
    if (ownerId != null && !context.getUniqueId().startsWith(ownerId)) {
      throw new IllegalStateException("two classes use one " + getClass().getSimpleName() + " in parallel; give each its own field");
    }
    start();
    if (ownerId == null && !isShared()) ownerId = context.getUniqueId();
  }

  @Override
  public final synchronized void beforeEach(ExtensionContext context) throws IOException, InterruptedException {
    if (isShared() && server == null) throw new IllegalStateException("a shared() broker needs a static field");
    beforeAll(context);
    beginTest(context);
  }

  @Override
  public final synchronized void afterEach(ExtensionContext context) throws IOException, InterruptedException {
    if (context.getUniqueId().equals(ownerId)) {
      afterAll(context);
    } else if (server != null) {
      try {
        noteFailure(context);
        checkTest(context);
      } finally {
        keepReports();
      }
    }
  }

  @Override
  public final synchronized void afterAll(ExtensionContext context) throws IOException, InterruptedException {
    if (!context.getUniqueId().equals(ownerId)) return;
    try (ServerProcess closed = server) {
      try {
        noteFailure(context);
        while (!clientClosers.isEmpty()) clientClosers.pop().run();
        checkEnd(context);
      } finally {
        keepReports();
      }
    } finally {
      server = null;
      ownerId = null;
      reports = null;
    }
  }

  final synchronized void start() throws IOException, InterruptedException {
    if (server != null) return;
    var process = new ServerProcess();
    try {
      bootstrapServers = launch(process);
      server = process;
    } finally {
      if (server == null) process.close();
    }
  }

  final synchronized void beforeStop(Runnable closeClients) {
    if (!isShared()) clientClosers.push(closeClients);
  }

  final ServerProcess server() {
    ServerProcess running = server;
    if (running == null) {
      throw new IllegalStateException(getClass().getSimpleName() + " is not running; annotate its field with @RegisterExtension, "
          + "and use it in a test or a @BeforeEach method");
    }
    return running;
  }

  /** Returns the folder that the server's files are copied to from now on. */
  final Path reports(ExtensionContext context) throws IOException {
    if (reports != null) return reports;
    String usual = Stream.of("target", "build").filter(name -> Files.isDirectory(Path.of(name))).findFirst()
        .map(name -> name + "/squall").orElse("squall-bundles");
    Path parent = Files.createDirectories(Path.of(System.getProperty("squall.reports", usual)).toAbsolutePath());
    String name = context.getRequiredTestClass().getSimpleName();
    if (context.getUniqueId().equals(ownerId)) name += context.getTestMethod().map(one -> "." + one.getName()).orElse("");
    name = name.substring(0, Math.min(name.length(), 150)).replaceAll("[^\\w.]", "_");
    reports = Files.createTempDirectory(parent, name + "-");
    return reports;
  }

  private void noteFailure(ExtensionContext context) throws IOException {
    if (context.getExecutionException().filter(error -> !(error instanceof TestAbortedException)).isEmpty()) return;
    System.err.println("Squall's files for " + context.getDisplayName() + " are kept in " + reports(context));
  }

  private void keepReports() throws IOException {
    if (reports == null) return;
    for (String name : new String[] {ServerProcess.LOG, ServerProcess.OUTPUT, SquallCluster.BUNDLE}) {
      Path file = server.file(name);
      if (file.toFile().length() > 0) Files.copy(file, reports.resolve(name), StandardCopyOption.REPLACE_EXISTING);
    }
  }
}
