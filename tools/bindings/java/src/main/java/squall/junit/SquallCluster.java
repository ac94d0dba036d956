package squall.junit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A simulated cluster with faults. A finding, such as a lost record, fails the test. So does a fault without an effect.
 *
 * <pre>@RegisterExtension final SquallCluster kafka = SquallCluster.builder().topic("orders").build();</pre>
 */
public final class SquallCluster extends SquallExtension {
  static final String BUNDLE = "bundle.json";
  private static final String READY = "ready.json";

  private final String scenarioFile; // null if there is a text
  private final String scenarioText;
  private final Set<String> testFaults = ConcurrentHashMap.newKeySet();
  private volatile boolean allowsIdleFaults;
  private boolean classAllowsIdleFaults;
  private boolean hasPassedTest;
  private ExtensionContext runningTest;
  private Json ready;
  private Findings findings;

  /** Three brokers and a controller. Topics are created on their first use. */
  public SquallCluster() {
    this(null, builder().toml());
  }

  /** Serves a scenario: a file, or the name of a shipped one. */
  public SquallCluster(String scenario) {
    this(Objects.requireNonNull(scenario, "scenario"), null);
  }

  SquallCluster(String scenarioFile, String scenarioText) {
    this.scenarioFile = scenarioFile;
    this.scenarioText = scenarioText;
  }

  public static ClusterBuilder builder() {
    return new ClusterBuilder();
  }

  /** Takes a fault's kind and parameters. The fault is in place when this returns, and the reply has its {@code name}. */
  public Json inject(String kind, Map<String, ?> parameters) {
    return inject(Map.of(kind, parameters));
  }

  /** Takes a whole {@code [[fault]]} table, which may have a name and a trigger. */
  public Json inject(Map<String, ?> fault) {
    Json reply = call("/inject", fault);
    testFaults.add(reply.get("name").asText());
    return reply;
  }

  public void heal(String name) {
    call("/heal", Map.of("name", name));
  }

  public void healAll() {
    call("/heal", Map.of());
  }

  /** Lets this test pass although a fault had no effect. In a {@code @BeforeAll} method it applies to the whole class. */
  public void allowIdleFaults() {
    allowsIdleFaults = true;
    if (runningTest == null) classAllowsIdleFaults = true;
  }

  /** The nodes, partitions, faults and clients. */
  public Json state() {
    return call("/state", null);
  }

  /** The id of the partition's leader, or -1 if it has none. A crashed broker leads until it is fenced. */
  public int leader(String topic, int partition) {
    for (Json one : state().get("partitions").asList()) {
      if (!one.get("topic").asText().equals(topic) || one.get("partition").asInt() != partition) continue;
      return one.get("leader").isNull() ? -1 : one.get("leader").asInt();
    }
    throw new IllegalArgumentException("the cluster has no partition " + topic + "/" + partition);
  }

  /** The acknowledged records, outages, errors and findings so far. */
  public Json impact() {
    return call("/impact", null);
  }

  /** The content of {@code squall serve --ready-file}, with each broker's address. */
  public Json endpoints() {
    server();
    return ready;
  }

  private Json call(String path, Map<String, ?> body) {
    return new ControlClient(endpoints().get("squall_control").asText()).call(path, body);
  }

  @Override
  String launch(ServerProcess process) throws IOException, InterruptedException {
    String scenario = scenarioFile != null ? scenarioFile : Files.writeString(process.file("cluster.toml"), scenarioText).toString();
    process.start("squall", List.of("serve", scenario, "--json", "--ready-file", process.file(READY).toString(),
        "--bundle", process.file(BUNDLE).toString()));
    ready = Json.parse(process.awaitReady(READY, Pattern.compile("(?s).+")).group());
    findings = new Findings();
    allowsIdleFaults = classAllowsIdleFaults = hasPassedTest = false;
    runningTest = null;
    return ready.get("bootstrap_servers").asText();
  }

  @Override
  void beginTest(ExtensionContext test) {
    if (runningTest != null) {
      throw new IllegalStateException("two tests use one SquallCluster in parallel; use an instance field or @Execution(SAME_THREAD)");
    }
    runningTest = test;
    testFaults.clear();
    findings.testStarted(state().get("at_s").asDouble(), test.getDisplayName());
  }

  @Override
  void checkTest(ExtensionContext test) throws IOException, InterruptedException {
    if (test != runningTest) return;
    runningTest = null;
    boolean hasPassed = test.getExecutionException().isEmpty();
    boolean needsEffects = hasPassed && !allowsIdleFaults;
    hasPassedTest |= hasPassed;
    allowsIdleFaults = classAllowsIdleFaults;
    if (!server().isAlive()) fail(test, List.of(server().exitReason()));
    boolean hasRecovered = testFaults.isEmpty() || recover();
    Json impact = impact();
    var failures = new ArrayList<>(findings.ofClients(impact, false));
    List<String> idle = findings.idleAmong(impact, testFaults);
    if (needsEffects) failures.addAll(idle);
    if (!hasRecovered) failures.add("the cluster did not recover from this test's faults: " + state());
    if (!failures.isEmpty()) fail(test, failures);
  }

  @Override
  void checkEnd(ExtensionContext owner) throws IOException, InterruptedException {
    int code = server().stop();
    if (code > 1 || server().read(ServerProcess.OUTPUT).isBlank()) fail(owner, List.of(server().exitReason()));
    Json result = Json.parse(server().read(ServerProcess.OUTPUT));
    boolean isClass = owner.getTestMethod().isEmpty();
    var failures = new ArrayList<>(findings.ofClients(result, isClass));
    failures.addAll(findings.ofChecks(result));
    List<Json> unmet = result.get("gates").asList();
    // Too little activity is no news after a test that failed or was skipped.
    if (isClass ? hasPassedTest : owner.getExecutionException().isEmpty()) {
      if (!allowsIdleFaults) failures.addAll(findings.remainingIdle(result));
      for (Json requirement : unmet) failures.add("inconclusive: " + requirement.asText());
    }
    if (code != 0 && failures.isEmpty() && unmet.isEmpty() && !findings.hasReported()) failures.add(server().exitReason());
    if (!failures.isEmpty()) fail(owner, failures);
  }

  /** Gives the next test a healthy cluster. */
  private boolean recover() throws InterruptedException {
    healAll();
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(ServerProcess.TIMEOUT_SECONDS);
    while (System.nanoTime() - deadline < 0) {
      Json state = state();
      // A node that is still down was removed, or has not been added yet.
      boolean nodesServe = state.get("nodes").asList().stream()
          .allMatch(node -> node.get("ready").asBoolean() || !node.get("process").asText().equals("running"));
      boolean inSync = state.get("partitions").asList().stream()
          .allMatch(one -> !one.get("leader").isNull() && one.get("isr").asList().containsAll(one.get("replicas").asList()));
      if (nodesServe && inSync) return true;
      Thread.sleep(50);
    }
    return false;
  }

  private void fail(ExtensionContext context, List<String> failures) throws IOException {
    Path folder = reports(context);
    boolean hasBundle = server().isAlive() || Files.exists(server().file(BUNDLE));
    throw new AssertionError(String.join("\n", failures) + (hasBundle
        ? "\nreplay: " + shellWord(Programs.get().path("squall")) + " replay " + shellWord(folder.resolve(BUNDLE))
        : "\nlog: " + folder.resolve(ServerProcess.LOG)));
  }

  private static String shellWord(Path path) {
    String text = path.toString();
    return text.matches("[\\w./-]+") ? text : "'" + text.replace("'", "'\\''") + "'";
  }
}
