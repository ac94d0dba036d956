package example;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A simulated cluster for each test. It runs {@code squall} from PATH, or the program that SQUALL names.
 * The test fails if the run fails, for example because an acknowledged record was lost.
 */
final class SquallCluster implements BeforeEachCallback, AfterEachCallback {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  private final String scenario;
  private Path folder;
  private Process squall;
  private JsonNode ready;

  SquallCluster(String scenario) {
    this.scenario = scenario;
  }

  String bootstrapServers() {
    return ready.get("bootstrap_servers").asText();
  }

  /** Takes a fault's name and parameters. The fault is in place when this returns. */
  JsonNode inject(String fault, Map<String, ?> parameters) throws Exception {
    return post("/inject", Map.of(fault, parameters));
  }

  void heal(String name) throws Exception {
    post("/heal", Map.of("name", name));
  }

  void healAll() throws Exception {
    post("/heal", Map.of());
  }

  JsonNode state() throws Exception {
    return send(request("/state"));
  }

  JsonNode impact() throws Exception {
    return send(request("/impact"));
  }

  @Override
  public void beforeEach(ExtensionContext context) throws Exception {
    folder = Files.createTempDirectory("squall");
    Path readyFile = folder.resolve("ready.json");
    // With --timeout the cluster ends even if the JVM is killed.
    squall = new ProcessBuilder(System.getenv().getOrDefault("SQUALL", "squall"), "serve", scenario,
            "--ready-file", readyFile.toString(), "--bundle", folder.resolve("bundle.json").toString(), "--timeout", "10m")
        .redirectErrorStream(true).redirectOutput(folder.resolve("report.txt").toFile()).start();
    while (!Files.exists(readyFile)) {
      if (!squall.isAlive()) throw new IOException(Files.readString(folder.resolve("report.txt")));
      Thread.sleep(10);
    }
    ready = JSON.readTree(readyFile.toFile());
  }

  /** The bundle of a failed test is kept for {@code squall replay}. */
  @Override
  public void afterEach(ExtensionContext context) throws Exception {
    if (squall == null) return;
    squall.destroy();
    if (squall.waitFor() != 0) throw new AssertionError(Files.readString(folder.resolve("report.txt")));
    if (context.getExecutionException().isPresent()) {
      System.err.println("Squall's report and bundle are in " + folder);
      return;
    }
    Files.delete(folder.resolve("report.txt"));
    Files.deleteIfExists(folder.resolve("bundle.json"));
    Files.delete(folder);
  }

  private HttpRequest.Builder request(String path) {
    return HttpRequest.newBuilder(URI.create(ready.get("squall_control").asText() + path));
  }

  private JsonNode post(String path, Object body) throws Exception {
    return send(request(path).header("Content-Type", "application/json")
        .POST(HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(body))));
  }

  private static JsonNode send(HttpRequest.Builder request) throws Exception {
    HttpResponse<String> response = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
    JsonNode reply = JSON.readTree(response.body());
    if (response.statusCode() != 200) throw new IllegalStateException(reply.get("error").asText());
    return reply;
  }
}
