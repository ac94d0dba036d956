#include "sim/features/applications/programs/probe_review.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/plural.h"

namespace squall::scenarios {

TrafficSource traffic_source_of(const ApplicationReplica& replica) {
  return {replica.spec().name, replica.name(), static_cast<std::uint32_t>(replica.runs().size())};
}

RecordIndex ProbeReview::active_fault_elsewhere(const ApplicationReplica& replica) const {
  const std::vector<RecordedFault>& faults = cluster_.record.faults;
  const auto found = std::ranges::find_if(faults, [&](const RecordedFault& one) {
    const bool is_on_its_process = has_trait(one.kind, FaultTrait::on_programs) && one.is_on(replica.slot().node);
    return one.is_active(cluster_.now()) && !is_on_its_process && !is_application_step(one.kind);
  });
  return found == faults.end() ? not_recorded : static_cast<RecordIndex>(found - faults.begin());
}

// A hung program may still print errors, and its client library may still fetch.
std::string ProbeReview::work_while_failing(const ApplicationReplica& replica) const {
  const Instant since = std::max(replica.liveness().streak_began(), cluster_.now() - replica.spec().liveness->period);
  for (const auto& [key, times] : traffic_.activities().of(replica.spec().name)) {
    const bool shows_life = key.kind == "writes" || key.kind == "commits" || key.kind == "transactions";
    if (shows_life && key.replica == replica.name() && times.last > since) return SteadySpec{key.kind, key.name}.text();
  }
  return {};
}

void ProbeReview::probed(const ApplicationReplica& replica) {
  const LivenessProbe& probe = replica.liveness();
  const NodeIndex node = replica.slot().node;
  if (const auto earlier = stops_.find(node); earlier != stops_.end()) {
    const RecordedFault& fault = cluster_.record.faults[earlier->second.fault];
    const bool has_not_helped = replica.runs().back().is_stopped_by_probe && fault.is_active(probe.streak_began());
    if (has_not_helped) {
      traffic_.process_failed(earlier->second.source, FindingKind::needless_kill,
                              fmt::format("{}; the next process failed the probe too, while the fault {} went on",
                                          earlier->second.evidence, fault.name));
    }
    if (has_not_helped || (probe.results().passes() > 0 && !fault.is_active(cluster_.now()))) stops_.erase(earlier);
  }
  const ProgramRun& process = replica.runs().back();
  if (!process.is_stopped_by_probe) return;
  const TrafficSource source = traffic_source_of(replica);
  const std::string evidence =
      fmt::format("the probe failed {} in a row: {}", counted(probe.results().failures(), "time"), probe.last_failure());
  traffic_.process_failed(source, FindingKind::killed_by_probe, evidence);
  const RecordIndex fault = active_fault_elsewhere(replica);
  stops_.erase(node);
  if (const std::string work = work_while_failing(replica); !work.empty()) {
    traffic_.process_failed(source, FindingKind::needless_kill, fmt::format("{}; meanwhile its {} went on", evidence, work));
  } else if (fault != not_recorded) {
    stops_[node] = {source, evidence, fault};
  } else if (!probe.results().has_ever_passed() && !process.ready) {
    traffic_.process_failed(
        source, FindingKind::needless_kill,
        fmt::format("{}; it was not ready yet, {} after its start", evidence, show(cluster_.now() - process.started)));
  }
}

void report_if_probe_missed_hang(const ApplicationReplica& replica, TrafficWatch& traffic) {
  const LivenessProbe& probe = replica.liveness();
  if (!replica.spec().liveness || !replica.is_running() || replica.is_stopping() || probe.results().passes() == 0) return;
  traffic.process_failed(
      traffic_source_of(replica), FindingKind::probe_missed_hang,
      fmt::format("{} made no progress, but its last {} passed", replica.name(), counted(probe.results().passes(), "probe")));
}

}  // namespace squall::scenarios
