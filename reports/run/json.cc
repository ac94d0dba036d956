#include "reports/run/json.h"

#include <fmt/core.h>

#include <cmath>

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
#include "reports/run/waiver_report.h"

namespace squall::scenarios {
namespace {

Json check_json(const CheckResult& check) {
  Json json = Json::object(
      {{"name", check.name}, {"compared", check.compared}, {"violations", check.violations}, {"waived", check.waived}});
  if (!check.precondition.empty()) json.add("needs", check.precondition);
  if (check.waived > 0) json.add({{"anomalies", check.anomalies}, {"kind", check.is_safety ? "safety" : "liveness"}});
  if (check.is_wholly_waived) json.add("wholly_waived_by", check.is_wholly_waived_by_faults ? "fault" : "workload");
  return json;
}

Json counts_json(const RunResult& result) {
  const Tally& tally = result.tally;
  Json json = Json::object({{"records_sent", tally.records_sent},
                            {"records_acked", tally.records_acked},
                            {"records_failed", tally.records_failed},
                            {"records_read", tally.records_read},
                            {"records_swept", tally.records_swept},
                            {"records_excused", tally.records_excused},
                            {"batches_acked", tally.batches_acked},
                            {"operations", tally.operations},
                            {"client_errors", tally.client_errors},
                            {"corruption_detected", tally.corruption_detected},
                            {"faults_injected", result.faults.size()},
                            {"faults_that_hit", result.faults_that_hit}});
  // The results database stores every count by name, and sweeps add these up.
  if (const auto& transactions = result.impact.transactions) {
    json.add("transactions_committed", transactions->committed);
    json.add("transactions_aborted", transactions->aborted);
    json.add("transactions_unknown", transactions->unknown);
    json.add("transactions_torn", transactions->torn);
    json.add("transactions_lost", transactions->lost);
    json.add("aborted_reads", transactions->aborted_reads);
    json.add("inputs_duplicated", transactions->inputs_duplicated);
    json.add("inputs_skipped", transactions->inputs_skipped);
  }
  if (const auto& tables = result.impact.tables) {
    json.add("table_keys", tables->keys);
    json.add("table_keys_lost", tables->keys_lost);
    json.add("table_keys_returned", tables->keys_returned);
  }
  if (const auto& link = result.impact.link; link && !link->cutover.empty()) {
    json.add("link_cutovers", std::int64_t{1});
    json.add("failover_lost", link->records_lost);
  }
  return json;
}

Json fault_json(const sim::FaultEntry& fault) {
  Json targets = Json::object();
  for (const sim::Struck& struck : fault.struck) targets.add(struck.what, struck.effects);
  return Json::object({{"kind", fault.kind},
                       {"target", fault.target.text},
                       {"at_s", seconds_json(fault.injected_at)},
                       {"effects", fault.effects},
                       {"struck", std::move(targets)}});
}

std::string_view kind_text(EntryKind kind) {
  switch (kind) {
    case EntryKind::phase: return "phase";
    case EntryKind::fault: return "fault";
    case EntryKind::heal: return "heal";
    case EntryKind::event: return "event";
    case EntryKind::finding: return "finding";
  }
  return "";
}

Json timeline_entry_json(const TimelineEntry& entry) {
  Json json = Json::object();
  json.add("at_s", seconds_json(entry.at));
  if (entry.lasts.count() > 0) json.add("lasts_s", seconds_json(entry.lasts));
  json.add({{"kind", kind_text(entry.kind)}, {"node", entry.node}, {"text", entry.text}});
  if (entry.code == EntryCode::server_log) json.add("source", "log");
  return json;
}

Json messages_json(const RunResult& result) {
  return Json::array(result.last_messages, [&](const Message& message) {
    Json json = Json::object();
    json.add("sent_s", seconds_json(message.sent));
    if (message.read != end_of_time) json.add("read_s", seconds_json(message.read));
    json.add({{"from", result.nodes[message.from]},
              {"to", result.nodes[message.to]},
              {"what", fmt::format("{}{}", message.api, message.is_answer ? " answer" : "")},
              {"bytes", message.bytes}});
    return json;
  });
}

Json state_json(const NodeState& state) {
  return Json::object({{"node", state.node}, {"process", state.process}, {"replicas", Json::array(state.replicas)}});
}

Json times_json(const RunResult& result) {
  return Json::object({{"mean_s", seconds_json(result.latencies.mean())},
                       {"longest_s", seconds_json(result.latencies.longest)},
                       {"unavailable_s", seconds_json(result.longest_gap)},
                       {"failover_s", seconds_json(result.longest_failover)},
                       {"available_after_heal_s", seconds_json(result.available_after_heal)}});
}

Json histogram_json(const Histogram& histogram) {
  Json buckets = Json::array();
  for (const auto& [below_us, count] : histogram.counts()) {
    Json bucket = Json::array();
    bucket.push_back(below_us);
    bucket.push_back(count);
    buckets.push_back(std::move(bucket));
  }
  return buckets;
}

Json series_json(const RunResult& result) {
  const std::int64_t step_s = result.series.step() / std::chrono::seconds{1};
  return Json::array(result.series.all(), [&](const Series& one) {
    // Sums become rates per second, rounded up so that a small rate is not shown as zero.
    const auto value = [&](std::int64_t point) { return one.joined == Joined::summed ? (point + step_s - 1) / step_s : point; };
    return Json::object({{"name", one.name},
                         {"of", one.of},
                         {"begin_s", seconds_json(result.series.begun())},
                         {"step_s", step_s},
                         {"points", Json::array(one.points, value)}});
  });
}

Json group_json(const GroupMeasures& group) {
  return Json::object({{"name", group.name},
                       {"protocol", group.protocol},
                       {"generations", group.generations},
                       {"watched_s", seconds_json(group.watched)},
                       {"rebalancing_s", seconds_json(group.rebalancing)},
                       {"unowned_s", seconds_json(group.unowned)},
                       {"stopped_mean_s", seconds_json(group.stopped_mean)},
                       {"stopped_longest_s", seconds_json(group.stopped_longest)},
                       {"lag_records", group.lag_records},
                       {"lag_s", seconds_json(group.lag_time)},
                       {"drain_s", group.drain ? seconds_json(*group.drain) : Json{}},
                       {"repeated", group.repeated}});
}

template <class Counts>
Json named_counts_json(const Counts& counts) {
  Json json = Json::object();
  for (const auto& [name, count] : counts) json.add(name, count);
  return json;
}

}  // namespace

Json seconds_json(Duration time) {
  const std::int64_t microseconds = time.count() / 1'000;
  return static_cast<double>(microseconds) / 1e6;
}

std::string json_report(const Scenario& scenario, const RunResult& result, const ReportOptions& options) {
  const auto explained_finding_json = [&](const Finding& finding) {
    Json one = finding_json(finding);
    one.set("what", finding_text(finding, result));
    return one;
  };
  Json json = Json::object({{"verdict", to_string(result.verdict)},
                            {"id", result.id},
                            {"scenario", scenario.name},
                            {"title", scenario.title},
                            {"seed", result.seed},
                            {"trace", result.trace},
                            {"virtual_s", seconds_json(result.virtual_time)},
                            {"wall_s", seconds_json(Duration{std::llround(options.wall_seconds * 1e9)})},
                            {"events", result.events},
                            {"crossings", result.crossings},
                            {"findings", Json::array(result.findings, explained_finding_json)},
                            {"gates", Json::array(result.gates)}});
  if (result.interim_anomalies > 0) json.set("interim_anomalies", result.interim_anomalies);
  json.set("checks", Json::array(result.checks, check_json));
  if (result.component) {
    json.erase("virtual_s");
    json.set("findings", Json::array(result.findings, [](const Finding& one) {
               return Json::object({{"check", one.check}, {"what", one.what}, {"code", one.code}});
             }));
    json.add({{"reached", named_counts_json(result.reached)}, {"component", component_json(result, options.verbose)}});
  } else {
    json.add({{"counts", counts_json(result)},
              {"faults", Json::array(result.faults, fault_json)},
              {"latency", times_json(result)},
              {"groups", Json::array(result.groups, group_json)},
              {"impact", impact_json(result.impact)},
              {"explanations", Json::array(explanations_of(result), explanation_json)},
              {"known_differences", differences_json(result.differences)},
              {"product_events", named_counts_json(result.event_counts)},
              {"reached", named_counts_json(result.reached)},
              {"histograms", Json::object({{"acknowledgement", histogram_json(result.latencies.histogram)},
                                           {"without leader", histogram_json(result.without_leader)}})},
              {"series", series_json(result)},
              {"timeline", Json::array(result.timeline, timeline_entry_json)}});
  }
  if (!result.component && options.with_answer) json.add("answer", answer_json(answer_of(scenario, result)));
  if (result.hosted) json.add("server_evidence", server_evidence_json(result));
  if (result.tiers) json.add("tiered", tier_json(*result.tiers));
  if (result.applications) add_programs_json(scenario, result, options, json);
  if (result.real) json.add("target", real_target_json(result));
  if (result.hosted) json.add("server_programs", server_programs_json(result));
  if (!result.last_messages.empty()) json.add("messages", messages_json(result));
  if (!result.states.empty()) json.add("states", Json::array(result.states, state_json));
  if (const auto& replay = options.replay) {
    Json comparison = Json::object({{"trace", replay->result},
                                    {"message", replay->message},
                                    {"bundle_trace", replay->bundle_trace},
                                    {"bundle_commit", replay->bundle_commit},
                                    {"same_build", replay->same_build}});
    if (result.applications || result.hosted) comparison.add("changed", Json::array(replay->changed));
    json.add("replay", std::move(comparison));
  }
  for (const auto& [key, value] : options.more_json) json.add(key, value);
  if (!options.bundle_file.empty()) json.add("bundle", options.bundle_file);
  if (!options.page_file.empty()) json.add("page", options.page_file);
  return json.dump() + "\n";
}

std::string death_json(std::string_view verdict, std::string_view id, std::string_view what) {
  Json findings = Json::array();
  findings.push_back(Json::object({{"check", "process_ends"}, {"what", what}}));
  return Json::object({{"verdict", verdict}, {"id", id}, {"findings", std::move(findings)}}).dump();
}

}  // namespace squall::scenarios
