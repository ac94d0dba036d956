package squall.junit;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Turns the reports of one cluster into failure messages. Reports are cumulative, and each case is returned only once. */
final class Findings {
  private final Map<List<String>, Long> reportedCounts = new HashMap<>();
  private List<String> earlierIdle = List.of();
  private final Set<String> judgedFaults = new HashSet<>();
  private final TreeMap<Double, String> testsByStart = new TreeMap<>();

  void testStarted(double seconds, String name) {
    testsByStart.put(seconds, name);
  }

  boolean hasReported() {
    return !reportedCounts.isEmpty();
  }

  /** The failing findings about clients that are new, or have more cases than before. */
  List<String> ofClients(Json report, boolean namesTest) {
    var messages = new ArrayList<String>();
    for (Json finding : report.at("/application/findings").asList()) {
      if (!finding.get("fails").asBoolean()) continue;
      String name = finding.get("name").asText();
      long count = finding.get("count").asLong();
      Long before = reportedCounts.put(List.of(name, finding.get("client_id").asText()), count);
      if (before != null && count <= before) continue;
      var text = new StringBuilder(name + ": client " + finding.get("client_id") + ": " + finding.get("summary").asText());
      var test = testsByStart.floorEntry(finding.get("first_at_s").asDouble());
      if (namesTest && test != null) text.append(", first in ").append(test.getValue());
      for (Json line : finding.get("evidence").asList()) text.append("\n  ").append(line.asText());
      text.append("\n  cause: ").append(finding.get("cause").asText());
      text.append("\n  usual fix: ").append(finding.get("fix").asText());
      text.append("\n  look at: ").append(finding.get("setting").asText());
      messages.add(text.toString());
    }
    return messages;
  }

  /** The other violations of a final report, such as an exceeded bound. Call {@link #ofClients} first. */
  List<String> ofChecks(Json result) {
    return result.get("findings").asList().stream()
        .filter(one -> reportedCounts.keySet().stream().noneMatch(key -> key.get(0).equals(one.get("check").asText())))
        .map(one -> one.get("check").asText() + ": " + one.get("what").asText()).toList();
  }

  /** Those of a test's faults that had no effect. */
  List<String> idleAmong(Json report, Set<String> faults) {
    judgedFaults.addAll(faults);
    // An earlier test may have used the same name.
    List<String> fresh = new ArrayList<>(idle(report));
    earlierIdle.forEach(fresh::remove);
    earlierIdle = idle(report);
    return fresh.stream().filter(text -> isAbout(text, faults)).toList();
  }

  /** The faults without an effect that {@link #idleAmong} was not given. */
  List<String> remainingIdle(Json result) {
    return idle(result).stream().filter(text -> !isAbout(text, judgedFaults)).toList();
  }

  private static List<String> idle(Json report) {
    return report.at("/application/idle_faults").asList().stream()
        .map(one -> one.asText() + "; call allowIdleFaults() if that is intended").toList();
  }

  private static boolean isAbout(String text, Set<String> faults) {
    return faults.stream().anyMatch(name -> text.startsWith("the fault " + name + " had no effect"));
  }
}
