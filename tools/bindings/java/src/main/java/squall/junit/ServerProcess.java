package squall.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A server and its temporary folder. Neither outlives the JVM. */
final class ServerProcess implements AutoCloseable {
  static final int TIMEOUT_SECONDS = 120;
  static final String OUTPUT = "result.json";
  static final String LOG = "server.log";

  // A shutdown hook does not run after SIGKILL, but the kernel closes the watchdog's input.
  // The last line of that input is the process to kill, or empty.
  private static final String WATCHDOG = """
      trap '' INT TERM HUP QUIT
      pid=
      while read -r line; do pid=$line; done
      [ -z "$pid" ] || kill -KILL "$pid"
      rm -rf "$1" || { sleep 1; rm -rf "$1"; }
      """;
  // The server starts only when the watchdog has its id.
  private static final String LAUNCHER = "read -r line && exec \"$@\"";

  private final Programs programs = Programs.get();
  private final Path folder = Files.createTempDirectory("squall-").toAbsolutePath();
  private final Process watchdog;
  private Process process;
  private String program;

  ServerProcess() throws IOException {
    watchdog = new ProcessBuilder("/bin/sh", "-c", WATCHDOG, "squall-watchdog", folder.toString())
        .redirectOutput(Redirect.DISCARD).redirectError(Redirect.DISCARD).start();
  }

  Path file(String name) {
    return folder.resolve(name);
  }

  String read(String name) throws IOException {
    return new String(Files.readAllBytes(file(name)), UTF_8);
  }

  void start(String program, List<String> arguments) throws IOException {
    this.program = program;
    var command = new ArrayList<>(List.of("/bin/sh", "-c", LAUNCHER, "sh", programs.path(program).toString()));
    command.addAll(arguments);
    var builder = new ProcessBuilder(command).redirectOutput(file(OUTPUT).toFile()).redirectError(file(LOG).toFile());
    builder.environment().put("SQUALL_KAFKA_ENV", "false"); // KAFKA_* variables belong to the application
    process = builder.start();
    sendLine(watchdog, Long.toString(process.pid()));
    process.onExit().thenRun(this::forgetProcess);
    sendLine(process, "");
  }

  /** Waits until the file exists and has a match. */
  Matcher awaitReady(String name, Pattern pattern) throws IOException, InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
    while (System.nanoTime() - deadline < 0) {
      Matcher match = pattern.matcher(Files.exists(file(name)) ? read(name) : "");
      if (match.find()) return match;
      if (process.waitFor(2, TimeUnit.MILLISECONDS)) throw new IOException(exitReason());
    }
    throw new IOException(program + " was not ready after " + TIMEOUT_SECONDS + " s\n" + read(LOG));
  }

  boolean isAlive() {
    return process.isAlive();
  }

  /** Sends SIGTERM and returns the exit code. */
  int stop() throws IOException, InterruptedException {
    process.destroy();
    if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
      throw new IOException(program + " did not stop within " + TIMEOUT_SECONDS + " s");
    }
    return process.exitValue();
  }

  /** Explains an unexpected exit, with the cause on the first line. */
  String exitReason() throws IOException {
    int code = process.exitValue();
    String log = read(LOG).strip();
    if (code == 126) return "cannot execute " + program + "; if the cache is mounted noexec, set -Dsquall.cache=DIR\n" + log;
    String reason = log.substring(Math.max(log.lastIndexOf(program + ": "), Math.max(0, log.length() - 4000)));
    if (read(OUTPUT).strip().endsWith("}")) {
      Json result = Json.parse(read(OUTPUT));
      if (result.has("error")) reason = result.get("error").asText();
      else if (result.has("findings")) reason += "\n" + result.get("findings") + result.get("gates");
    }
    return program + " exited with code " + code + ": " + reason;
  }

  /** Kills the server and deletes the folder. */
  @Override
  public void close() throws IOException {
    if (process != null) process.destroyForcibly().onExit().join();
    forgetProcess();
    watchdog.getOutputStream().close();
    watchdog.onExit().join();
  }

  /** Another process may get the id of one that has exited. */
  private void forgetProcess() {
    try {
      sendLine(watchdog, "");
    } catch (IOException closed) {
      // The watchdog has finished.
    }
  }

  private static void sendLine(Process to, String line) throws IOException {
    to.getOutputStream().write((line + "\n").getBytes(UTF_8));
    to.getOutputStream().flush();
  }
}
