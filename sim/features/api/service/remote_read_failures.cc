#include "sim/features/api/service/remote_read_failures.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {
namespace {

// A broker logs the same failure only once in a period, and only a limited number of different ones.
constexpr Duration read_failure_period = std::chrono::seconds{30};
constexpr std::ptrdiff_t read_failures_per_period = 32;

bool is_tiered_partition(Cluster& cluster, const ResponsePart& partition) {
  const auto image = cluster.newest_image();
  if (image == nullptr) return false;
  const auto topic = partition.topic.empty() ? image->find(partition.topic_id) : image->find(partition.topic);
  if (topic == nullptr) return false;
  const raft::ConfigValues& config = image->config_of(raft::ConfigResource::topic, topic->name);
  const auto enabled = config.find("remote.storage.enable");
  return enabled != config.end() && enabled->second == "true";
}

// The store is outside the simulated network, so only faults on the process itself can make a request time out.
bool had_process_delay(const QuietPeriods& quiet, NodeIndex node) {
  return quiet.had_fault(FaultKind::pause, node) || quiet.had_fault(FaultKind::clock_drift, node) ||
         std::ranges::any_of(all_faults(), [&](const FaultInfo& fault) {
           return has_trait(fault.kind, FaultTrait::slows_process) && quiet.had_fault(fault.kind, node);
         });
}

}  // namespace

// An isolated broker misses the deletion of a segment. tiered_deletes_safe fails on a missing object with no recorded deletion.
void RemoteReadFailures::note(const QuietPeriods& quiet, const runtime::ProductEvent& event) {
  std::deque<Failure>& failures = failures_[event.node];
  // The response to an earlier request may still be in flight.
  while (!failures.empty() && failures.front().at + 2 * read_failure_period < event.at) failures.pop_front();
  failures.push_back({.at = event.at,
                      .partition = std::string{event.text("partition").value_or("")},
                      .object = std::string{event.text("object").value_or("")},
                      .is_excused = event.text("reason") == "not_found" ||
                                    (event.text("reason") == "unavailable" && had_process_delay(quiet, event.node))});
}

bool RemoteReadFailures::explain(Cluster& cluster, const Exchange& exchange, const ResponsePart& partition) const {
  const auto found = failures_.find(exchange.server);
  if (found == failures_.end()) return false;
  const auto is_recent = [&](const Failure& failure) { return exchange.sent <= failure.at + read_failure_period; };
  const bool omits_events = std::ranges::count_if(found->second, is_recent) >= read_failures_per_period;
  const std::string suffix = fmt::format("-{}", partition.partition);
  return std::ranges::any_of(found->second, [&](const Failure& failure) {
    if (!failure.is_excused || !is_recent(failure)) return false;
    // An object's key has the topic id, which the metadata no longer has after the topic's deletion.
    const bool is_same = partition.topic.empty()
                             ? failure.partition.ends_with(suffix) && failure.object.contains(partition.topic_id.to_string())
                             : failure.partition == partition.topic + suffix;
    return is_same || (omits_events && is_tiered_partition(cluster, partition));
  });
}

}  // namespace squall::scenarios
