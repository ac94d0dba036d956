#include "sim/features/applications/traffic/idle_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "core/base/text.h"
#include "sim/engine/cluster.h"
#include "sim/scenario/language/client_apis.h"

namespace squall::scenarios {

std::vector<IdleFault> faults_without_effect(const Cluster& cluster, std::span<const ClientTotals> clients) {
  struct Firings {
    bool had_target = false;
    bool had_effect = false;
  };
  const std::vector<FaultSpec>& faults = cluster.plan.faults;
  std::vector<std::size_t> first_entries = cluster.entries_before_added_faults;
  first_entries.insert(first_entries.begin(), faults.size() - first_entries.size(), 0);
  // An added fault may take the name of one that has ended, so a name alone is no key.
  std::map<std::pair<std::string, std::size_t>, Firings> fired;
  std::map<std::string, std::size_t> name_taken_at;
  const std::vector<FaultEntry>& statistics = cluster.target.fault_statistics().entries();
  for (std::size_t at = 0, next = 0; at < cluster.timeline.entries().size(); ++at) {
    for (; next < faults.size() && first_entries[next] <= at; ++next) name_taken_at[faults[next].name] = first_entries[next];
    const TimelineEntry& entry = cluster.timeline.entries()[at];
    if (entry.kind != EntryKind::fault) continue;
    Firings& firings = fired[{entry.fault_name, name_taken_at[entry.fault_name]}];
    if (entry.fault == 0) continue;
    firings.had_target = true;
    firings.had_effect = firings.had_effect || statistics[entry.fault - 1].effects > 0;
  }
  std::vector<IdleFault> idle;
  for (std::size_t index = 0; index < faults.size(); ++index) {
    const FaultSpec& fault = faults[index];
    const auto found = fired.find({fault.name, first_entries[index]});
    if (found != fired.end() && found->second.had_effect) continue;
    const bool names_client = is_request_fault(fault.kind) && fault.value("client_id").is_fixed();
    const std::string id = names_client ? fault.value("client_id").to_string() : "*";
    if (id != "*" &&
        std::ranges::none_of(clients, [&](const ClientTotals& one) { return matches_wildcards(id, one.client_id); })) {
      idle.push_back({fault.name, fmt::format("no outside client used the client.id \"{}\"", id)});
    } else if (found == fired.end()) {
      const bool is_timed = fault.trigger == TriggerKind::at_time;
      idle.push_back({fault.name, is_timed ? "the fault phase ended before its time" : "its trigger never fired"});
    } else if (has_trait(fault.kind, FaultTrait::slows_process) && fault.value("threads") != Value::word("*")) {
      idle.push_back(
          {fault.name, fmt::format("it slowed no thread whose name matches \"{}\"; use the names in /proc/PID/task/*/comm, "
                                   "which Python sets only from 3.14 on",
                                   fault.value("threads").to_string())});
    } else {
      const bool had_target = found->second.had_target;
      idle.push_back({fault.name, had_target ? "it affected no request, connection or process" : "it found nothing to change"});
    }
  }
  return idle;
}

}  // namespace squall::scenarios
