// The status, the findings, the health score and what could not be seen.
/* global make, plain, counted, groupBy, section, dataTable, utcTime */
/* exported statusCard, findingsSection, healthSection, blindSpotsSection, findingTitle */

// Causes whose names would mislead or read badly as a headline.
const causeTitles = {
  "slow-consumer": "Consumer group falls behind", "slow-partition": "Consumer lag on one partition", "pauses": "Process pauses",
  "zookeeper-sessions": "Expired ZooKeeper sessions", "min-isr-too-high": "Minimum ISR too high", "producer-id-leak": "Producer ID leak",
  "descriptor-limit": "File descriptor limit", "cleaner-failure": "Log cleaner failure", "no-controller": "No active controller",
  "unclean-election": "Unclean leader election", "link-lag": "Cluster link lag", "upload-lag": "Tiered storage upload lag",
};

function findingTitle(finding) {
  const cause = causeTitles[finding.cause]
    ?? finding.cause.replace(/(?<!^under|^over)-/g, " ").replace(/^(cpu|isr|tls|.)/, start => start.toUpperCase());
  return plain(`${cause}: ${finding.subject.replace(":", " ")}`);
}

function statusCard(report) {
  const causes = report.findings.filter(finding => finding.symptom_of === null);
  const label = {healthy: "Healthy", partial: "Partial result", warning: "Warning", critical: "Critical"}[report.status];
  const ended = causes[0]?.until_ms ? " (ended)" : "";
  const lead = causes.length ? `${findingTitle(causes[0])}${ended}${causes.length > 1 ? `, and ${counted(causes.length - 1, "more finding")}` : ""}.`
    : report.partial ? "No findings in what could be seen." : "No findings.";
  const gaps = [[report.blind_spots.length, "blind spot", ""], [report.not_judged.length, "cause", " not judged"]]
    .filter(([count]) => count).map(([count, noun, suffix]) => counted(count, noun) + suffix);
  return make("div", {id: "status", class: `card ${report.status}`},
    make("div", {}, make("strong", {}, label), make("p", {}, lead),
      report.partial ? make("p", {}, "Problems may be hidden: ", make("a", {href: "#unseen"}, gaps.join(", ") || "see below"), ".") : ""),
    make("a", {id: "score", href: "#health"}, make("strong", {}, report.score ?? "?"), report.partial ? "partial score, of 100" : "health score, of 100"));
}

// A remedy puts commands in backquotes.
function withCommands(text) {
  return plain(text).split(/(`[^`]+`)/).map((part, index) => index % 2 ? make("code", {}, part.slice(1, -1)) : part);
}

function findingBody(finding) {
  const evidence = finding.evidence.map(one => make("li", {}, `${plain(one.text)} `, one.metric ? make("code", {class: "soft"}, plain(one.metric)) : ""));
  const scope = Object.entries(finding.scope).filter(([, names]) => names.length)
    .map(([kind, names]) => `${kind}: ${names.slice(0, 12).join(", ")}${names.length > 12 ? ` and ${names.length - 12} more` : ""}`);
  const changes = finding.changed_with.map(one => make("li", {}, plain(one.text)));
  const ended = finding.until_ms === null ? []
    : [make("dt", {}, "Ended"), make("dd", {}, "The description and evidence are from that time; the remedy applies if it recurs.")];
  return make("dl", {}, ...ended, make("dt", {}, "Evidence"), make("dd", {}, make("ul", {}, ...evidence)),
    ...(scope.length ? [make("dt", {}, "Scope"), make("dd", {}, plain(scope.join("; ")))] : []),
    ...(changes.length ? [make("dt", {}, "Also changed"), make("dd", {}, make("ul", {}, ...changes))] : []),
    make("dt", {}, "Remedy"), make("dd", {class: "remedy"}, ...withCommands(finding.remedy)));
}

function findingCard(finding, rank, symptoms) {
  const since = [["since", finding.since_ms], ["ended", finding.until_ms]].filter(([, time]) => time !== null)
    .map(([word, time]) => `${word} ${utcTime(time).slice(11)} UTC`).join(", ");
  return make("details", {class: `card finding ${finding.severity}`, ...(rank < 3 && {open: ""})},
    make("summary", {}, make("strong", {}, findingTitle(finding)), make("span", {class: "badge"}, finding.severity), make("span", {class: "soft"}, since),
      make("p", {}, plain(finding.summary))),
    findingBody(finding),
    symptoms.length ? make("dl", {}, make("dt", {}, "Symptoms"), make("dd", {}, ...symptoms.map(symptom => make("details", {class: "symptom"},
      make("summary", {}, make("strong", {}, `${findingTitle(symptom)}. `), plain(symptom.summary)), findingBody(symptom))))) : "");
}

// A symptom is shown inside the finding at the end of its chain of causes.
function findingsSection(findings) {
  if (!findings.length) return "";
  const rootOf = finding => finding.symptom_of === null ? finding : rootOf(findings[finding.symptom_of]);
  const element = section("findings", "Findings");
  groupBy(findings, rootOf).forEach(([cause, ...symptoms], rank) => element.append(findingCard(cause, rank, symptoms)));
  return element;
}

function healthSection(components) {
  return section("health", "Health score", make("div", {class: "components"}, ...components.map(({name, score, detail}) =>
    make("div", {class: `card ${score === null ? "soft" : score >= 90 ? "healthy" : score >= 50 ? "warning" : "critical"}`},
      make("h3", {}, plain(name)), make("strong", {}, score ?? "not judged"),
      make("div", {class: "meter"}, make("i", {style: `width: ${score ?? 0}%`})), make("p", {class: "soft"}, plain(detail))))));
}

function blindSpotsSection(report) {
  if (!report.partial) return "";
  const skipped = groupBy(report.not_judged, one => one.why);
  return section("unseen", "What could not be seen",
    report.blind_spots.length ? make("div", {class: "card"}, dataTable(report.blind_spots, [["Blind spot", "what"], ["Reason", "why"]])) : "",
    skipped.length ? make("div", {class: "card"},
      dataTable(skipped, [["Causes not judged", same => same.map(one => one.cause).join(", ")], ["Reason", same => same[0].why]])) : "");
}
