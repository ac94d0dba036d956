// Anomalies, forecasts, the rebalancing plan and the journal.
/* global make, plain, counted, byteCount, section, dataTable, quantity, percentage, byteRate, timeSpan, utcTime */
/* exported outlookSections */

function titledTable(id, title, rows, columns, classOf) {
  return rows.length ? make("div", {id, class: "card"}, make("h3", {}, title), dataTable(rows, columns, classOf)) : "";
}

function anomaliesSection({baseline, anomalies, history_seconds: history}) {
  const note = baseline === "none" ? "Anomalies were not judged, because there is no baseline yet."
    : `${anomalies.length ? "Compared with" : "Nothing is unusual against"} the ${baseline} baseline, learned from ${timeSpan(history)} of history.`;
  const formats = {busy: percentage, produce_latency: timeSpan, errors: value => `${quantity(value)}/s`};
  const format = (one, value) => (/bytes|network/.test(one.signal) ? byteRate : formats[one.signal] ?? quantity)(value);
  const columns = [["Subject", one => one.subject.replace(":", " ")], ["Signal", one => one.signal.replaceAll("_", " ")],
    ["Now", one => format(one, one.value), String], ["Usual range", one => `${format(one, one.low)} to ${format(one, one.high)}`, String],
    ["Direction", one => one.deviations > 0 ? "\u25b2 above" : "\u25bc below", String]];
  return section("anomalies", "Anomalies", make("p", {class: "soft"}, note), anomalies.length ? make("div", {class: "card"}, dataTable(anomalies, columns)) : "");
}

function usageBar(share) {
  return make("span", {class: "usage"}, make("span", {class: "meter"}, make("i", {style: `width: ${100 * share}%`})), `${Math.round(100 * share)}%`);
}

function forecastsSection({lag, disks, network, notes}) {
  const soonestFirst = rows => [...rows].sort((a, b) => (a.seconds_to_full ?? Number.MAX_VALUE) - (b.seconds_to_full ?? Number.MAX_VALUE));
  const urgency = ({seconds_to_full: seconds}) => seconds === null || seconds > 7 * 86400 ? "" : seconds > 86400 ? "warning" : "critical";
  const share = (part, whole) => whole ? part / whole : null;
  const lagEnd = one => one.trend === "caught-up" ? "caught up" : one.seconds_to_zero !== null ? `zero in ${timeSpan(one.seconds_to_zero)}`
    : one.trend === "unknown" ? "too few samples" : `${one.trend}, not catching up`;
  const diskEnd = one => one.seconds_to_full !== null ? `full in ${timeSpan(one.seconds_to_full)}`
    : one.final_used_bytes !== null ? `levels off at ${byteCount(one.final_used_bytes)}` : "not filling";
  const linkEnd = one => one.seconds_to_full !== null ? (one.seconds_to_full > 0 ? `full in ${timeSpan(one.seconds_to_full)}` : "full now")
    : one.capacity_bytes_per_second === null ? "capacity unknown" : one.peak_growth_per_day === null ? "too little history" : "not filling";
  return section("forecasts", "Forecasts",
    titledTable("lag-forecast", "Consumer lag", [...lag].sort((a, b) => b.records - a.records),
      [["Group", "group"], ["Forecast", lagEnd], ["Records", "records", quantity], ["Change per second", "change_per_second", quantity]],
      one => ["growing", "stalled"].includes(one.trend) ? "warning" : ""),
    titledTable("disk-forecast", "Disks", soonestFirst(disks),
      [["Broker", "broker"], ["Directory", "directory"], ["Forecast", diskEnd], ["Used", one => share(one.total_bytes - one.free_bytes, one.total_bytes), usageBar],
        ["Free", "free_bytes", byteCount], ["Growth", "growth_bytes_per_second", byteRate]], urgency),
    titledTable("network-forecast", "Network", soonestFirst(network),
      [["Broker", "broker"], ["Direction", "direction"], ["Forecast", linkEnd],
        ["Used at peak", one => share(one.peak_bytes_per_second, one.capacity_bytes_per_second), usageBar],
        ["Peak", "peak_bytes_per_second", byteRate], ["Capacity", "capacity_bytes_per_second", byteRate]], urgency),
    ...notes.map(note => make("p", {class: "soft"}, plain(note))));
}

function planSection(plan) {
  const heading = "Rebalancing plan";
  if (plan.withheld) return section("plan", heading, make("p", {class: "soft"}, `No plan: ${plain(plan.withheld)}.`));
  const election = plan.elections ? ` A preferred leader election would move ${counted(plan.elections, "leader")}.` : "";
  if (!plan.moves.length) return section("plan", heading, make("p", {class: "soft"}, `No move would help.${election}`));
  const skew = kind => `${kind} load goes from ${plan[`${kind}_skew_before`].toFixed(2)} to ${plan[`${kind}_skew_after`].toFixed(2)} times the mean`;
  const columns = [["Partition", move => `${move.topic}/${move.partition}`], ["Replicas now", move => move.from.join(", ")],
    ["Planned", move => move.to.join(", ")], ["To copy", move => move.leader_only ? "leader only" : byteCount(move.bytes), String]];
  return section("plan", heading, make("div", {class: "card"},
    make("p", {}, `${counted(plan.moves.length, "move")}, with ${byteCount(plan.moves.reduce((sum, move) => sum + move.bytes, 0))} to copy. `,
      `The busiest broker's ${skew("leader")}, and its ${skew("replica")}.`),
    dataTable(plan.moves, columns),
    make("p", {class: "soft"}, make("code", {}, "--plan FILE"), " writes the moves for Kafka's reassignment tool.",
      plan.elections ? " Run a preferred leader election after it." : "")));
}

function journalSection(journal) {
  if (!journal?.length) return "";
  const change = entry => [entry.name, [entry.old, entry.new].filter(Boolean).join(" \u2192 ")].filter(Boolean).join(": ") +
    (/^(topic|partitions)-/.test(entry.kind) && entry.new ? " partitions" : "");
  const columns = [["Time (UTC)", entry => utcTime(entry.time_ms)], ["Event", entry => entry.kind.replaceAll("-", " ")],
    ["Subject", entry => entry.subject.replace(":", " ")], ["Detail", change]];
  return section("journal", "Journal", make("div", {class: "card"},
    dataTable([...journal].sort((a, b) => b.time_ms - a.time_ms), columns, entry => entry.kind === "incident-started" ? "warning" : "")));
}

function outlookSections({outlook, journal}) {
  if (!outlook) return [];
  return [anomaliesSection(outlook), forecastsSection(outlook), planSection(outlook.plan), journalSection(journal)];
}
