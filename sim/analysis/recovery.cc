#include "sim/analysis/recovery.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/analysis/waits.h"
#include "sim/runner/runner.h"

namespace squall::scenarios {
namespace {

// A cluster needs this long under load, with or without harm, to show its state.
constexpr Duration observed_min = std::chrono::seconds{10};
constexpr std::int64_t loop_turns_min = 3;

// When the workload's rate fell for the last time, or when it stopped.
std::optional<Duration> end_of_burst(const WorkloadPlan& workload) {
  if (workload.stop) return workload.stop;
  if (workload.records > 0 && workload.interval_ns > 0 && workload.records < INT64_MAX / 4 / workload.interval_ns)
    return workload.start + workload.records * Duration{workload.interval_ns};
  return workload.schedule ? workload.schedule->last_decrease() : std::nullopt;
}

std::optional<Instant> end_of_trigger(const Plan& plan, const RunRecord& record, Instant load_ended, Instant harm_ended) {
  std::optional<Instant> last;
  for (const RecordedFault& fault : record.faults) {
    if (!fault.is_by_load && fault.begin <= harm_ended)
      last = std::max(last, std::optional{std::min(fault.end, std::max(fault.begin, load_ended))});
  }
  for (const WorkloadPlan& workload : plan.workloads) {
    const std::optional<Duration> end = end_of_burst(workload);
    if (end && record.load_began + *end < std::min(load_ended, harm_ended + observed_min))
      last = std::max(last, std::optional{record.load_began + *end});
  }
  return last;
}

struct HarmSpan {
  Instant begin{};
  Instant end{};
  bool is_by_load = false;
  Obstacle resource{};  // for which a client waited
};

std::vector<HarmSpan> harms_of(const RunResult& result) {
  std::vector<HarmSpan> harms;
  for (const RecordedFault& fault : result.record.faults) {
    if (fault.is_by_load) harms.push_back({fault.begin, fault.end, true});
  }
  for (const RecordedExit& exit : result.record.exits) harms.push_back({exit.first, exit.last});
  for (const auto& [subject, spans] : result.record.waits) {
    // An overloaded client can alternate between resources, so adjacent waits count as one.
    HarmSpan joined{.is_by_load = true};
    const auto keep = [&] {
      if (joined.end - joined.begin >= listed_outage_min) harms.push_back(joined);
    };
    for (const WaitSpan& span : spans) {
      const Obstacle& obstacle = span.wait.obstacle;
      if (!obstacle.is_resource() || obstacle.fault != not_recorded) continue;
      if (!joined.resource || span.begin > joined.end) {
        keep();
        joined.begin = span.begin;
      }
      joined.end = span.end;
      joined.resource = obstacle;
    }
    keep();
  }
  for (const Outage& one : result.impact.outages) harms.push_back({one.begin, one.end});
  for (const FailedSends& one : result.impact.failed_sends) harms.push_back({one.begin, one.end});
  return harms;
}

// The resource for which clients waited when the load ended, or for much of the time before. One short wait is no overload.
Obstacle overload_at_end(std::vector<HarmSpan> harms, Instant load_ended) {
  std::erase_if(harms, [&](const HarmSpan& one) { return !one.resource || one.end + observed_min <= load_ended; });
  if (harms.empty()) return {};
  std::ranges::sort(harms, {}, &HarmSpan::begin);
  Duration waited{};
  Instant counted_until = load_ended - observed_min;
  for (const HarmSpan& one : harms) {
    waited += std::max(one.end, counted_until) - std::max(one.begin, counted_until);
    counted_until = std::max(one.end, counted_until);
  }
  if (counted_until < load_ended && waited < observed_min / 4) return {};
  return std::ranges::max(harms, {}, &HarmSpan::end).resource;
}

// The elections in that time that gave a partition to another node.
std::int64_t count_leader_moves(const Plan& plan, const RunResult& result, Instant from, Instant until = end_of_time) {
  std::map<EventSubject, std::string> holders;
  std::int64_t moves = 0;
  for (const RecordedEvent& event : result.journal) {
    if (!event.is<recorded::LeaderElected>()) continue;
    // The first leader of a partition is not in the journal.
    const bool is_alone = plan.replication_of(event.subject.name) == 1;
    if (std::exchange(holders[event.subject], event.node) != event.node && !is_alone && from <= event.at && event.at <= until)
      ++moves;
  }
  return moves;
}

// The elections of a controller after a long collection or an exit of the previous one.
std::int64_t count_overloaded_controllers(const RunResult& result, Instant from) {
  const RunRecord& record = result.record;
  const RecordedEvent* previous = nullptr;
  std::int64_t count = 0;
  for (const RecordedEvent& event : result.journal) {
    if (!event.is<recorded::ControllerElected>()) continue;
    const RecordedEvent* const deposed = std::exchange(previous, &event);
    if (deposed == nullptr || deposed->node == event.node || event.at < from) continue;
    const auto is_in_term = [&](RecordIndex node, Instant begin, Instant end) {
      return record.node_names[node] == deposed->node && begin <= event.at && end >= deposed->at;
    };
    const auto has_paused = [&](const RecordedFault& one) {
      return one.is_by_load && !one.nodes.empty() && is_in_term(one.nodes.front(), one.begin, one.end);
    };
    const auto has_exited = [&](const RecordedExit& one) { return is_in_term(one.node, one.first, one.last); };
    if (std::ranges::any_of(record.faults, has_paused) || std::ranges::any_of(record.exits, has_exited)) ++count;
  }
  return count;
}

// The loops of memory. An exit also counts if the server is a program, and has run out of its own heap.
std::optional<FeedbackLoop> find_server_loop(const Plan& plan, const RunResult& result, Instant from) {
  using enum FeedbackLoop::Kind;
  const std::int64_t collections = std::ranges::count_if(result.record.faults, [from](const RecordedFault& one) {
    return one.is_by_load && one.kind == FaultKind::pause && one.begin >= from;
  });
  std::int64_t exits = 0;
  std::set<RecordIndex> exited;
  std::set<Instant> first_exits;
  for (const RecordedExit& one : result.record.exits) {
    if (one.last < from) continue;
    exits += one.count;
    if (exited.insert(one.node).second) first_exits.insert(one.first);
  }
  // A server that cannot even start is not overloaded by the controller's work.
  if (const std::int64_t controllers = count_overloaded_controllers(result, from);
      controllers >= loop_turns_min && std::ranges::none_of(result.record.exits, &RecordedExit::is_at_start))
    return FeedbackLoop{controller_storm, controllers};
  // Servers that hold the same state run out of memory together, before any load has moved.
  if (exited.size() > 1 && *first_exits.rbegin() - *first_exits.begin() >= observed_min / 2 &&
      count_leader_moves(plan, result, *first_exits.begin(), *first_exits.rbegin()) > 0)
    return FeedbackLoop{spreading_crash, exits, std::ssize(exited)};
  if (exits >= loop_turns_min * std::max<std::int64_t>(std::ssize(exited), 1))
    return FeedbackLoop{crash_loop, exits, std::ssize(exited)};
  const std::int64_t leaders = count_leader_moves(plan, result, from);
  if (collections >= loop_turns_min && leaders > 0) return FeedbackLoop{gc_spiral, collections, leaders};
  return std::nullopt;
}

// The part of these waits that a resource explains, if it is the largest.
std::optional<WaitPart> overloaded_part(const RunRecord& record, WaitSubject::Kind kind, Instant from, Instant until) {
  const std::vector<WaitPart> parts = wait_totals(record, kind, from, until);
  if (parts.empty() || parts.front().obstacles.empty() || parts.front().length < observed_min) return std::nullopt;
  const Obstacle& obstacle = parts.front().obstacles.front().first;
  return obstacle.is_resource() && obstacle.fault == not_recorded ? std::optional{parts.front()} : std::nullopt;
}

std::optional<FeedbackLoop> find_loop(const Plan& plan, const RunResult& result, Instant from, Instant until) {
  using enum FeedbackLoop::Kind;
  const RunRecord& record = result.record;
  // One stop is no loop: the next start may be quicker.
  if (const auto stops = std::ranges::count_if(record.probe_stops, [from](const ProbeStop& one) { return one.at >= from; });
      stops > 1) {
    return FeedbackLoop{probe_loop, stops, std::ranges::count_if(record.probe_stops, [from](const ProbeStop& one) {
                          return one.at >= from && one.was_loading_logs;
                        })};
  }
  if (const auto loop = find_server_loop(plan, result, from)) return loop;
  const std::int64_t calls = record.count_since(Repeated::call, from);
  const std::int64_t retries = record.count_since(Repeated::caller_retry, from);
  if (const auto part = overloaded_part(record, WaitSubject::Kind::write, from, until); part && retries > calls / 10)
    return FeedbackLoop{connection_storm, retries, calls, part->obstacles.front().first};
  const std::int64_t timeouts = record.count_since(Repeated::admin_timeout, from);
  std::int64_t changes = 0;
  for (const OperationImpact& one : result.impact.operations)
    changes += one.operation == Operation::admin_change ? one.latency.count : 0;
  if (const auto part = overloaded_part(record, WaitSubject::Kind::write_operation, from, until);
      part && timeouts > changes / 10 && part->wait.awaited == Awaited::server)
    return FeedbackLoop{controller_saturation, timeouts, 0, part->obstacles.front().first};
  if (const auto part = overloaded_part(record, WaitSubject::Kind::lag, from, until); part && misses_page_cache(part->users)) {
    const auto readers = std::ranges::count_if(
        part->users, [](const auto& one) { return one.first.reads_disk && one.first.kind != ResourceUser::Kind::background; });
    if (readers > 1) return FeedbackLoop{page_cache, readers, 0, part->obstacles.front().first};
  }
  return std::nullopt;
}

}  // namespace

std::optional<Recovery> recovery_of(const Plan& plan, const RunResult& result) {
  using enum Recovery::State;
  const RunRecord& record = result.record;
  const std::vector<HarmSpan> harms = record.has_waits ? harms_of(result) : std::vector<HarmSpan>{};
  if (harms.empty()) return std::nullopt;
  const Instant run_ended{result.virtual_time};
  Recovery found{.harm_ended = std::min(run_ended, std::ranges::max(harms, {}, &HarmSpan::end).end),
                 .load_ended = record.load_ended.value_or(run_ended),
                 .has_stopped = !record.load_ended};
  found.trigger_ended = end_of_trigger(plan, record, found.load_ended, found.harm_ended);
  found.is_by_load = std::ranges::any_of(harms, &HarmSpan::is_by_load) || (record.faults.empty() && found.trigger_ended);
  found.overloaded = overload_at_end(harms, found.load_ended);
  const Instant from = found.trigger_ended.value_or(record.load_began);
  if (found.harm_ended > from) found.loop = find_loop(plan, result, from, found.harm_ended);
  // Writers go on after the heal until the cluster has recovered, so a harm that lasts that long is measured too.
  found.is_trigger_recent = from + observed_min > found.load_ended;
  const bool reaches_end = found.harm_ended + observed_min / 4 >= found.load_ended;
  // One short harm near the end has not lasted.
  const bool began_earlier = std::ranges::any_of(harms, [&](const HarmSpan& one) {
    return one.begin + observed_min <= found.harm_ended && one.end + 3 * observed_min >= found.harm_ended;
  });
  const bool is_long = (began_earlier && found.harm_ended >= from + (found.is_trigger_recent ? 6 : 1) * observed_min) ||
                       std::ranges::count(result.findings, "stays_available", &Finding::check) > 0;
  found.state = found.harm_ended + observed_min <= found.load_ended ? recovered : reaches_end && is_long ? lasting : unknown;
  return found;
}

}  // namespace squall::scenarios
