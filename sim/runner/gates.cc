#include "sim/runner/gates.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/reached.h"

namespace squall::scenarios {

std::vector<std::string> closed_gates(const Gates& gates, const Tally& tally, std::uint64_t faults_that_hit) {
  std::vector<std::string> closed;
  const auto gate = [&](std::int64_t wanted, std::uint64_t had, std::string_view what) {
    if (wanted > 0 && had < static_cast<std::uint64_t>(wanted)) {
      closed.push_back(fmt::format("only {} of at least {} {}", had, wanted, what));
    }
  };
  gate(gates.acked_min, tally.records_acked, "records were acknowledged");
  gate(gates.read_min, tally.records_read, "records were read");
  gate(gates.faults_min, faults_that_hit, "faults had an effect");
  gate(gates.operations_min, tally.operations, "operations succeeded");
  return closed;
}

std::vector<std::string> gates_closed_by(const RunResult& result, const ExpectSpec& expect, const Plan& plan) {
  const auto has = [&](WorkloadKind kind) {
    return std::ranges::any_of(plan.workloads, [&](const auto& one) { return one.kind == kind; });
  };
  std::vector<std::string> closed =
      closed_gates({.acked_min = has(WorkloadKind::produce) || has(WorkloadKind::table) ? expect.acked_min : 0,
                    .read_min = has(WorkloadKind::consume) ? expect.read_min : 0,
                    .faults_min = expect.faults_min >= 0                    ? expect.faults_min
                                  : plan.faults.size() == plan.added_faults ? 0
                                                                            : 1,
                    .operations_min = has(WorkloadKind::admin) || has(WorkloadKind::znodes)
                                          ? std::max<std::int64_t>(1, expect.operations_min)
                                          : expect.operations_min},
                   result.tally, result.faults_that_hit);
  if (const std::optional<TransactionCounts>& counts = result.impact.transactions;
      counts && counts->committed < expect.committed_min) {
    closed.push_back(
        fmt::format("only {} of at least {} transactions were committed", counts->committed, expect.committed_min));
  }
  const auto require_count = [&](std::int64_t wanted, std::uint64_t had, std::string_view what) {
    if (std::cmp_less(had, wanted)) closed.push_back(fmt::format("only {} of at least {} {}", had, wanted, what));
  };
  if (result.tiers && !plan.outside_clients) {
    require_count(expect.uploads_min, result.tiers->segments_uploaded, "segments were uploaded");
    require_count(expect.remote_reads_min, result.tiers->remote_reads, "fetches were served from the object store");
  }
  if (plan.workloads.empty() && !plan.outside_clients) closed.emplace_back("the scenario has no workload");
  // The default of 1 does not apply, because an application need not produce.
  if (plan.outside_clients && !has(WorkloadKind::produce) && expect.acked_min > 1 &&
      result.impact.records_acked < expect.acked_min) {
    closed.push_back(
        fmt::format("only {} of at least {} records were acknowledged", result.impact.records_acked, expect.acked_min));
  }
  const auto gate = [&](const std::optional<Value>& wanted, Duration had, std::string_view what) {
    if (!wanted || had >= Duration{wanted->least()}) return;
    closed.push_back(fmt::format("{} was {}, but at least {} is expected", what, show_quantity(had.count(), Unit::duration),
                                 show_quantity(wanted->least(), Unit::duration)));
  };
  const std::size_t closed_before = closed.size();
  gate(expect.produce_latency_min, result.latencies.longest, "the max produce latency");
  const auto syncs = [&](const TopicPlan& topic) {
    return plan.topic_value(topic.name, "flush.messages", "log.flush.interval.messages").has_value();
  };
  if (closed.size() > closed_before && !plan.broker_value("squall.max.pipelined.requests") &&
      std::ranges::any_of(plan.topics, syncs)) {
    closed.back() +=
        "; Squall's broker shares a sync among requests, so set squall.max.pipelined.requests = 1 for Kafka's latency";
  }
  gate(expect.unavailable_min, result.longest_gap, "the longest time without an acknowledgement");
  if (result.impact.records_expired < expect.impact.expired_min) {
    closed.push_back(fmt::format("retention removed {} records unread, but expired_min is {}", result.impact.records_expired,
                                 expect.impact.expired_min));
  }
  return closed;
}

std::vector<std::string> unmet_probe_requirements(const ExpectSpec& expect) {
  std::vector<std::string> unmet;
  for (const std::string& name : expect.reached) {
    const auto is_hit = [&](const ReachedPoint* probe) { return probe->times() > 0 && probe->name() == name; };
    if (std::ranges::none_of(all_probes(), is_hit))
      unmet.push_back(fmt::format("the probe \"{}\" was not hit, but expect.reached requires it", name));
  }
  return unmet;
}

}  // namespace squall::scenarios
