#include "core/base/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "core/base/plural.h"
#include "reports/run/answer.h"
#include "reports/run/component_report.h"
#include "reports/run/diagnosis.h"
#include "reports/run/differences_report.h"
#include "reports/run/impact_report.h"
#include "reports/run/programs_report.h"
#include "reports/run/real_run_report.h"
#include "reports/run/report.h"
#include "reports/run/server_evidence_report.h"
#include "reports/run/tier_report.h"
#include "sim/analysis/harm.h"
#include "sim/verdict/catalogue.h"
#include "sim/verdict/injected_faults.h"

namespace squall::scenarios {
namespace {

constexpr std::uint64_t timeline_lines = 60;
constexpr std::uint64_t event_lines_min = 3;  // after each phase and fault, however many there are
constexpr std::size_t fault_lines_max = 5;    // for the targets of one injection
constexpr std::size_t stretches_max = 120;

std::string headline(const RunResult& result) {
  const Impact& impact = result.impact;
  const std::string cost = impact.partitions.empty() && !impact.transactions && !impact.tables && impact.operations.empty()
                               ? ""
                               : "; " + summary_of(impact);
  const bool has_loss = impact.records_lost > 0 ||
                        (impact.link && impact.link->records_lost + impact.link->destination_records_lost.value_or(0) > 0);
  const auto has_anomaly = [](const CheckResult& check) { return check.is_safety && check.anomalies > 0; };
  const auto is_cleaning = [](const auto& event) { return event.first == "log-cleaned"; };
  const bool is_uncompacted = !result.real && !result.hosted && impact.tables && impact.tables->complete &&
                              std::ranges::none_of(result.event_counts, is_cleaning);
  switch (result.verdict) {
    case Verdict::held:
      if (has_loss || (impact.tables && impact.tables->keys_lost > 0) ||
          (impact.transactions && impact.transactions->torn + impact.transactions->lost > 0))
        return "passed, with permitted loss: " + summary_of(impact);
      return (std::ranges::any_of(result.checks, has_anomaly) ? "passed, with permitted anomalies" : "passed: no violation") +
             cost + (is_uncompacted ? "; nothing was compacted (see the note)" : "");
    case Verdict::failed: {
      const std::string exception = leading_exception_type(result);
      return fmt::format("FAILED: {}{}{}", result.findings.front().check, exception.empty() ? "" : "; " + exception,
                         has_loss ? cost : "");
    }
    case Verdict::did_nothing: return "INCONCLUSIVE: a minimum-activity requirement is not met" + cost;
    case Verdict::interrupted: return fmt::format("interrupted at {}, as requested", show_time(Instant{result.virtual_time}));
  }
  return "";
}

std::string effects(const TimelineEntry& entry, const RunResult& result) {
  if (entry.fault == 0 || entry.fault > result.faults.size()) return "";
  const std::uint64_t count = result.faults[entry.fault - 1].effects;
  return count == 0 ? "  (no effect)" : fmt::format("  (affected {} operation{})", count, count == 1 ? "" : "s");
}

std::string timeline_line(const TimelineEntry& entry, const RunResult& result) {
  constexpr std::string_view marks[] = {"--", "!!", "++", "  ", "**"};
  const std::string_view mark = marks[static_cast<std::size_t>(entry.kind)];
  const std::string where = entry.node.empty() ? "" : entry.node + ": ";
  return fmt::format("  {:>12}  {} {}{}{}\n", show_time(entry.at), mark, where, printable(entry.text), effects(entry, result));
}

// A phase or a fault, and the events until the next one. The run may begin with events alone.
using Stretch = std::span<const TimelineEntry>;

std::vector<Stretch> stretches(Stretch entries) {
  std::vector<Stretch> all;
  std::size_t begin = 0;
  for (std::size_t at = 1; at <= entries.size(); ++at) {
    if (at < entries.size() && entries[at].kind == EntryKind::event) continue;
    all.push_back(entries.subspan(begin, at - begin));
    begin = at;
  }
  return all;
}

std::uint64_t events_of(Stretch stretch) {
  std::uint64_t count = 0;
  for (const TimelineEntry& entry : stretch) count += entry.left_out + (entry.kind == EntryKind::event ? 1 : 0);
  return count;
}

// How many lines the events of a stretch may take: the same for each, as many as let the whole timeline fit.
std::uint64_t room_for_events(const std::vector<Stretch>& all) {
  const auto lines = [&all](std::uint64_t room) {
    std::uint64_t sum = 0;
    for (const Stretch stretch : all) sum += 1 + std::min(room, events_of(stretch));
    return sum;
  };
  std::uint64_t room = event_lines_min;
  while (room < timeline_lines && lines(room + 1) <= timeline_lines) ++room;
  return room;
}

// Of too many events the weightiest, of equal weight the first; the last line says how many more there are.
std::string stretch_text(Stretch stretch, std::uint64_t room, const RunResult& result) {
  std::string text;
  std::uint64_t hidden = events_of(stretch);
  if (stretch.front().kind != EntryKind::event) {
    text += timeline_line(stretch.front(), result);
    stretch = stretch.subspan(1);
  }
  std::vector<const TimelineEntry*> shown;
  for (const TimelineEntry& entry : stretch) shown.push_back(&entry);
  if (hidden > room) {
    std::ranges::sort(shown, {}, [](const TimelineEntry* entry) {
      return std::tuple{entry->weight, entry->code == scenarios::EntryCode::server_log, entry};
    });
    shown.resize(std::min<std::size_t>(shown.size(), room - 1));
    std::ranges::sort(shown);  // in the order of time again
  }
  for (const TimelineEntry* entry : shown) text += timeline_line(*entry, result);
  hidden -= shown.size();
  if (hidden > 0) text += fmt::format("  {:>12}     … {} more event{}\n", "", hidden, hidden == 1 ? "" : "s");
  return text;
}

// A fault on many nodes or links gets one line.
std::vector<TimelineEntry> with_merged_targets(Stretch entries) {
  const auto name = [](const TimelineEntry& one) {
    return std::string_view{one.fault_name.empty() ? one.text : one.fault_name};
  };
  std::vector<TimelineEntry> merged;
  while (!entries.empty()) {
    const TimelineEntry& first = entries.front();
    const auto end = std::ranges::find_if(entries, [&](const TimelineEntry& one) {
      return one.kind != EntryKind::fault || one.at != first.at || one.node != first.node || name(one) != name(first);
    });
    const auto targets = static_cast<std::size_t>(end - entries.begin());
    const std::size_t taken = targets > fault_lines_max ? targets : 1;
    merged.push_back(entries[taken - 1]);
    if (taken > 1) {
      merged.back().text = injected_faults(entries.first(taken)).front().text();
      merged.back().fault = 0;
    }
    entries = entries.subspan(taken);
  }
  return merged;
}

std::string timeline(const RunResult& result, bool whole) {
  const std::vector<TimelineEntry> entries = whole ? result.timeline : with_merged_targets(result.timeline);
  const std::vector<Stretch> all = stretches(entries);
  const std::uint64_t room = whole ? UINT64_MAX : room_for_events(all);
  std::string text = "timeline (-- phase, !! fault or operator step, ++ step done; other lines are events)\n";
  constexpr std::size_t shown_at_each_end = 20;
  for (std::size_t at = 0; at < all.size(); ++at) {
    if (!whole && all.size() > stretches_max && at == shown_at_each_end) {
      at = all.size() - shown_at_each_end;
      text += fmt::format("  {:>12}     … {} more faults and steps: --verbose\n", "", at - shown_at_each_end);
    }
    text += stretch_text(all[at], room, result);
  }
  return text;
}

// One line for each fault of the scenario, however often it fired.
std::string fault_summary(const RunResult& result) {
  const std::vector<InjectedFault> faults = injected_faults(result.timeline);
  std::string text = faults.empty() ? "" : "faults\n";
  std::size_t count = 0;
  for (const InjectedFault& fault : faults) {
    if (&*std::ranges::find(faults, fault.name, &InjectedFault::name) != &fault || ++count > fault_lines_max) continue;
    const auto more = std::ranges::count(faults, fault.name, &InjectedFault::name) - 1;
    text += fmt::format("  {:>12}  {}{}\n", show_time(fault.at), printable(fault.text()),
                        more == 0 ? "" : "; injected " + counted(more, "more time"));
  }
  if (count > fault_lines_max) text += fmt::format("  {:>12}  and {} more: --details\n", "", count - fault_lines_max);
  return text.empty() ? text : text + "\n";
}

// A command to paste. `--` keeps a name that begins with a dash from being read as an option.
std::string command_line(std::string_view verb, const RunResult& result, const ReportOptions& options) {
  const std::string& target = options.replay_target.empty() ? result.id : options.replay_target;
  return fmt::format("{0}: {1} {0} {2}{3}{4}\n", verb, shell_quoted(options.command), options.replay_options,
                     target.starts_with('-') ? "-- " : "", shell_quoted(target));
}

std::string simulated_run_ending(const RunResult& result, const ReportOptions& options) {
  std::string text = fmt::format("id {}  trace {}\n", printable(result.id), result.trace);
  if (result.verdict != Verdict::held && options.can_replay) text += command_line("replay", result, options);
  if (result.verdict == Verdict::failed && options.can_shrink) text += command_line("shrink", result, options);
  const bool has_harm = !result.component && result.verdict != Verdict::interrupted && !harm_figures(result).notable().empty();
  if (has_harm && options.can_shrink) text += command_line("explain", result, options);
  return text;
}

// Empty unless a known difference asks for such a run. Kafka 4 has no ZooKeeper mode.
std::string kafka_check_line(const Scenario& scenario, const RunResult& result, const ReportOptions& options) {
  if (result.real || result.hosted || !options.can_replay ||
      std::ranges::count(result.differences, DifferenceRemedy::run_on_kafka, &KnownDifference::remedy) == 0)
    return "";
  const std::string& name = options.set_options.empty() ? scenario.name : options.unchanged_name;
  const std::string_view target = scenario.cluster.ensemble > 0 ? "kafka-sim:3.9.1" : "kafka-sim:4.4.0";
  const std::string change = options.not_on_kafka.empty() ? ""
                                                          : fmt::format(", without {} and whatever else kafka-sim rejects",
                                                                        printable(options.not_on_kafka));
  return fmt::format("check it on Kafka{}: {}\n", change,
                     repeat_command(options.command, name, result.seed, target, options.set_options));
}

std::string real_run_ending(const Scenario& scenario, const RunResult& result, const RealRun& real,
                            const ReportOptions& options) {
  std::string text = fmt::format("id {}  (a real run cannot be replayed)\n", printable(result.id));
  if (result.verdict == Verdict::held) return text;
  const std::string& name = options.set_options.empty() ? scenario.name : options.unchanged_name;
  return text + fmt::format("repeat: {}{}\n",
                            repeat_command(options.command, name, result.seed, real.option, options.set_options),
                            real.kept_directory.empty() ? "  # --keep DIRECTORY keeps the logs" : "");
}

std::string share(Duration part, Duration whole) {
  const std::int64_t tenths = whole.count() == 0 ? 0 : part.count() * 1'000 / whole.count();
  return fmt::format("{}.{} %", tenths / 10, tenths % 10);
}

// What it cost each group, side by side: those that went through the same storm can be compared.
std::string groups_text(const std::vector<GroupMeasures>& groups) {
  using Cell = std::string (*)(const GroupMeasures&);
  constexpr std::array<std::pair<std::string_view, Cell>, 11> rows{{
      {"consumer groups, until the heal", [](const GroupMeasures& group) { return printable(group.name); }},
      {"protocol", [](const GroupMeasures& group) { return group.protocol; }},
      {"generations or epochs", [](const GroupMeasures& group) { return fmt::to_string(group.generations); }},
      {"time in rebalance", [](const GroupMeasures& group) { return share(group.rebalancing, group.watched); }},
      {"partition time without an owner", [](const GroupMeasures& group) { return share(group.unowned, group.watched); }},
      {"member pause, total per member", [](const GroupMeasures& group) { return show(group.stopped_mean); }},
      {"member pause, max", [](const GroupMeasures& group) { return show(group.stopped_longest); }},
      {"max lag of one partition, records", [](const GroupMeasures& group) { return fmt::to_string(group.lag_records); }},
      {"max lag of one partition, time", [](const GroupMeasures& group) { return show(group.lag_time); }},
      {"catch-up time after producers stop",
       [](const GroupMeasures& group) { return group.drain ? show(*group.drain) : "not reached"; }},
      {"records redelivered", [](const GroupMeasures& group) { return fmt::to_string(group.repeated); }},
  }};
  constexpr std::size_t column_min = 12;
  std::string text;
  for (const auto& [label, cell] : rows) {
    text += fmt::format("  {:<36}", label);
    for (const GroupMeasures& group : groups) {
      const std::size_t width = std::max({column_min, printable(group.name).size(), group.protocol.size()});
      text += fmt::format("  {:>{}}", cell(group), width);
    }
    text += "\n";
  }
  return text;
}

std::string counts_text(const RunResult& result, const ReportOptions& options) {
  const Tally& tally = result.tally;
  std::string text = "activity\n";
  // The tally covers only workloads. The impact has the records of outside clients.
  const bool is_served = result.applications ||
                         std::ranges::any_of(options.more_json, [](const auto& one) { return one.first == "outside_clients"; });
  if (!is_served || tally.records_sent > 0 || tally.records_read > 0) {
    text += fmt::format("  records        {} sent, {} acknowledged, {} failed, {} read, {} in the final read{}\n",
                        tally.records_sent, tally.records_acked, tally.records_failed, tally.records_read, tally.records_swept,
                        is_served ? " (workloads only)" : "");
  }
  if (tally.operations > 0) text += fmt::format("  admin          {}\n", counted(tally.operations, "operation"));
  text += fmt::format("  faults         {} injected, {} had an effect\n", result.faults.size(), result.faults_that_hit);
  if (options.verbose) {
    text += fmt::format("  while enough nodes were up: max latency {}, max time between acknowledgements {}\n",
                        show(result.latencies.longest), show(result.longest_gap));
  }
  if (result.longest_failover.count() > 0) {
    text += fmt::format("  controllers    longest time without an active controller {}\n", show(result.longest_failover));
  }
  if (result.available_after_heal.count() > 0) {
    text += fmt::format("  available      all partitions, {} after the heal\n", show(result.available_after_heal));
  }
  if (result.tiers) text += tier_text(*result.tiers);
  if (tally.corruption_detected > 0)
    text += fmt::format("  corruption     detected {}\n", counted(tally.corruption_detected, "time"));
  std::uint64_t compared = 0;
  std::uint64_t waived = 0;
  std::size_t checks = 0;
  for (const CheckResult& check : result.checks) {
    if (!result.hosted || check.compared > 0) ++checks;
    compared += check.compared;
    waived += check.waived;
  }
  text += fmt::format("  checks         {} comparisons by {} checks{}\n", compared, checks,
                      waived == 0 ? "" : fmt::format("; {} more were waived", waived));
  if (options.verbose) {
    for (const CheckResult& check : result.checks) {
      text += fmt::format("    {:<25} {:>9}  {}{}\n", check.name, check.compared,
                          check.waived == 0 ? "" : fmt::format("(and {} waived) ", check.waived), check.property);
      if (!check.precondition.empty()) text += fmt::format("{:41}Nothing was compared: it needs {}.\n", "", check.precondition);
    }
    text += struck_table(sum_up(result.faults));
    if (!result.real) text += "server events\n";
    for (const auto& [name, count] : result.event_counts) text += fmt::format("  {:<24} {:>10}\n", name, count);
  }
  const auto virtual_seconds = static_cast<double>(result.virtual_time.count()) / 1e9;
  text += result.real ? fmt::format("  time           {:.3f} s; {:.3f} s with start and clean-up\n", virtual_seconds,
                                    options.wall_seconds)
                      : fmt::format("  time           {:.3f} virtual seconds in {:.3f} s; {} events\n", virtual_seconds,
                                    options.wall_seconds, result.events);
  if (!result.groups.empty()) text += "\n" + groups_text(result.groups);
  return text;
}

std::string failure(const RunResult& result, const ReportOptions& options) {
  if (result.verdict != Verdict::failed) return {};
  std::string text;
  const std::size_t shown = std::min<std::size_t>(options.brief ? 2 : 5, result.findings.size());
  for (std::size_t at = 0; at < shown; ++at) {
    if (at == 0 && result.applications) {
      Json diagnosis = diagnosis_json(result);
      for (const std::string_view in_answer : {"cause", "fix"}) diagnosis.erase(in_answer);
      text += diagnosis_text(diagnosis);
      continue;
    }
    const Finding& finding = result.findings[at];
    const CheckInfo* const check = find_check(finding.check);
    text += fmt::format("violation of {}{}\n", finding.check, finding.cluster.empty() ? "" : " at the " + finding.cluster);
    if (check != nullptr) text += fmt::format("  expected: {}\n", check->property);
    text += fmt::format("  at {}: {}\n", show_time(finding.at), printable(finding_text(finding, result)));
  }
  if (result.findings.size() > shown) text += fmt::format("  and {} more\n", result.findings.size() - shown);
  return text + labelled_line("rerun", options.rerun["message"].string().value_or("")) + "\n";
}

std::string last_events(const RunResult& result) {
  if (result.hosted && result.last_events.empty()) return {};
  std::string text = "last server events\n";
  for (const std::string& line : result.last_events) text += "  " + printable(line) + "\n";
  return text;
}

std::string states(const RunResult& result, bool whole) {
  constexpr std::size_t detailed_brokers_max = 8;
  const auto brokers = std::ranges::count_if(result.states, [](const NodeState& one) { return !one.replicas.empty(); });
  const std::size_t shown_max = whole || std::cmp_less_equal(brokers, detailed_brokers_max) ? 12 : 0;
  std::string text = "node states (each node's own view)\n";
  for (const NodeState& state : result.states) {
    const auto alike = shown_max > 0 ? 1 : std::ranges::count(result.states, state.process, &NodeState::process);
    if (alike > 1 && 2 * alike > brokers) {
      const bool is_first = &*std::ranges::find(result.states, state.process, &NodeState::process) == &state;
      if (is_first) text += fmt::format("  {:<14} {}\n", counted(alike, "node"), state.process);
      continue;
    }
    text += fmt::format("  {:<14} {}\n", state.node, state.process);
    const std::size_t shown = whole ? state.replicas.size() : std::min(shown_max, state.replicas.size());
    for (std::size_t at = 0; at < shown; ++at) text += fmt::format("  {:<14}   {}\n", "", state.replicas[at]);
    if (shown > 0 && shown < state.replicas.size()) {
      text += fmt::format("  {:<14}   and {}: --verbose\n", "", counted(state.replicas.size() - shown, "more replica"));
    }
  }
  if (shown_max == 0) text += "  their replicas: --verbose\n";
  return text;
}

std::string stopped_state(const RunResult& result, const ReportOptions& options) {
  // Not if only the application failed.
  const bool has_state = result.applications ? result.findings.empty() || !judges_applications(result.findings.front().check)
                                             : options.can_shrink || !result.last_events.empty();
  if (result.real || !has_state) return {};
  return last_events(result) + states(result, options.verbose) + "\n";
}

std::string target_text(const RunResult& result, bool brief) {
  return real_target_text(result, brief) + server_programs_text(result, brief) + server_evidence_text(result);
}

// The first event chain, unless the answer has said as much. It has the faults that matter.
std::string brief_events(const RunResult& result) {
  constexpr std::size_t steps_max = 8;
  if (result.applications && !result.findings.empty()) return {};  // the diagnosis has the faults
  const std::vector<Explanation> explanations = explanations_of(result);
  if (explanations.empty() || explanations.front().steps.back().kind == "outage") return fault_summary(result);
  Explanation chain = explanations.front();
  // The faults stay, and then the latest events.
  std::size_t excess = chain.steps.size() - std::min(chain.steps.size(), steps_max);
  std::erase_if(chain.steps,
                [&excess](const ExplanationStep& step) { return step.kind != "fault" && excess > 0 && excess-- > 0; });
  if (chain.steps.back().kind == "violation") chain.steps.back().text = "as above";
  return chain.steps.size() > 1 ? explanation_text(chain) : "";
}

std::string brief_body(const RunResult& result, const ReportOptions& options) {
  const bool is_stopped =
      result.verdict == Verdict::interrupted && (!result.applications || read_stacks_text(result, false).empty());
  return brief_events(result) + (is_stopped ? stopped_state(result, options) : "") + target_text(result, true) +
         impact_text(result.impact, result.verdict == Verdict::failed ? Detail::harm_only : Detail::brief);
}

std::string detailed_body(const RunResult& result, const ReportOptions& options) {
  std::string text = timeline(result, options.verbose) + "\n" + counts_text(result, options) + "\n";
  if (result.verdict == Verdict::failed || result.verdict == Verdict::interrupted) text += stopped_state(result, options);
  text += target_text(result, false) + impact_text(result.impact, options.verbose ? Detail::full : Detail::normal);
  for (const Explanation& explanation : explanations_of(result)) {
    text += explanation_text(explanation);
    if (!options.verbose) break;
  }
  return text;
}

}  // namespace

std::string waiver_clauses(std::span<const CheckResult> checks) {
  std::vector<std::string> anomalies;
  std::array<std::vector<std::string>, 2> unenforced;  // by faults, by the workload
  for (const CheckResult& check : checks) {
    if (check.is_safety && check.anomalies > 0) anomalies.push_back(fmt::format("{} in {}", check.anomalies, check.name));
    if (check.is_safety && check.is_wholly_waived) unenforced[check.is_wholly_waived_by_faults ? 0 : 1].push_back(check.name);
  }
  const auto clause = [](std::string_view label, const std::vector<std::string>& items) {
    return items.empty() ? "" : fmt::format("; {}: {}", label, fmt::join(items, ", "));
  };
  return clause("anomalies", anomalies) + clause("wholly waived", unenforced[0]) +
         clause("wholly waived by the workload's settings", unenforced[1]);
}

std::string struck_table(std::span<const StruckKind> kinds) {
  if (kinds.empty()) return "";
  const auto line = [](const auto& fault, const auto& what, const auto& injected, const auto& changed, const auto& effects) {
    return fmt::format("  {:<17} {:<22} {:>9} {:>17} {:>11}\n", fault, what, injected, changed, effects);
  };
  std::string text = line("fault", "target", "injected", "had an effect", "operations");
  for (const StruckKind& kind : kinds) {
    text += line(kind.fault, kind.what.empty() ? "none" : kind.what, kind.injected, kind.changed, kind.effects);
  }
  return text;
}

std::string text_report(const Scenario& scenario, const RunResult& result, const ReportOptions& options) {
  // No line begins with the user's text, which could pass for a verdict.
  std::string text =
      fmt::format("scenario {}, seed {}: {}\n", printable(scenario.name), result.seed, printable(scenario.title));
  if (result.component) return text + "\n" + component_text(result, options.verbose) + simulated_run_ending(result, options);
  text += headline(result) + "\n" + answer_text(answer_of(scenario, result)) + "\n" + failure(result, options);
  if (result.applications) text += read_stacks_text(result, !options.brief);
  text += options.brief ? brief_body(result, options) : detailed_body(result, options);
  text += differences_text(result.differences, options.brief) + kafka_check_line(scenario, result, options) + options.more_text;
  if (result.applications) text += programs_text(result, options.brief);
  for (const std::string& gate : result.gates) text += "requirement not met: " + printable(gate) + "\n";
  // A long report ends with its verdict too.
  if (!options.brief) text += headline(result) + (result.verdict == Verdict::held ? waiver_clauses(result.checks) : "") + "\n";
  return text +
         (result.real ? real_run_ending(scenario, result, *result.real, options) : simulated_run_ending(result, options));
}

}  // namespace squall::scenarios
