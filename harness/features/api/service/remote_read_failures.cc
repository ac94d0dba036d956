#include "harness/features/api/service/remote_read_failures.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <vector>

#include "harness/targets/node_inspector.h"
#include "protocol/api.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/reader.h"
#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {
namespace {

// A broker logs the same failure only once in a period, and only a limited number of different ones.
constexpr Duration read_failure_period = std::chrono::seconds{30};
constexpr std::ptrdiff_t read_failures_per_period = 32;

struct UnreadPartition {
  std::string topic;  // empty if the response has the id instead
  Uuid topic_id;
  std::int32_t index = 0;
};

template <class Response>
bool decode_captured(const Exchange& exchange, Response& response) {
  protocol::Reader reader{exchange.response};
  if (protocol::response_header_version(exchange.api, exchange.version) > 0) reader.skip_tagged_fields();
  return decode(reader, exchange.version, response).has_value();
}

// The partitions with KAFKA_STORAGE_ERROR in a Fetch or ListOffsets response.
std::vector<UnreadPartition> unread_partitions(const Exchange& exchange) {
  std::vector<UnreadPartition> unread;
  const auto collect = [&unread](std::string_view topic, Uuid id, const auto& partitions) {
    for (const auto& partition : partitions) {
      if (partition.error_code != protocol::to_wire(protocol::ErrorCode::kafka_storage_error)) continue;
      unread.push_back({std::string{topic}, id, partition.partition_index});
    }
  };
  if (protocol::FetchResponse fetch; exchange.api == protocol::ApiKey::fetch && decode_captured(exchange, fetch)) {
    for (const auto& topic : fetch.responses) collect(topic.topic, topic.topic_id, topic.partitions);
  }
  if (protocol::ListOffsetsResponse list; exchange.api == protocol::ApiKey::list_offsets && decode_captured(exchange, list)) {
    for (const auto& topic : list.topics) collect(topic.name, Uuid{}, topic.partitions);
  }
  return unread;
}

bool is_tiered_partition(Cluster& cluster, const UnreadPartition& partition) {
  const auto image = cluster.newest_image();
  if (image == nullptr) return false;
  const auto topic = partition.topic.empty() ? image->find(partition.topic_id) : image->find(partition.topic);
  if (topic == nullptr) return false;
  const raft::ConfigValues& config = image->config_of(raft::ConfigResource::topic, topic->name);
  const auto enabled = config.find("remote.storage.enable");
  return enabled != config.end() && enabled->second == "true";
}

// The store is outside the simulated network, so only faults on the process itself can make a request time out.
bool had_process_delay(Cluster& cluster, NodeIndex node) {
  constexpr std::array kinds{FaultKind::pause, FaultKind::slow_cpu, FaultKind::fiber_delay, FaultKind::clock_drift};
  return std::ranges::any_of(cluster.target.fault_statistics().entries(), [&](const FaultEntry& fault) {
    return fault.target == cluster.node_names[node] &&
           std::ranges::any_of(kinds, [&](FaultKind kind) { return fault_info(kind).name == fault.kind; });
  });
}

}  // namespace

// An isolated broker misses the deletion of a segment. tiered_deletes_safe fails on a missing object with no recorded deletion.
void RemoteReadFailures::note(Cluster& cluster, const runtime::ProductEvent& event) {
  const bool timed_out = event.text("detail").value_or("").contains("the request timed out");
  std::deque<Failure>& failures = failures_[event.node];
  // The response to an earlier request may still be in flight.
  while (!failures.empty() && failures.front().at + 2 * read_failure_period < event.at) failures.pop_front();
  failures.push_back(
      {.at = event.at,
       .partition = std::string{event.text("partition").value_or("")},
       .object = std::string{event.text("object").value_or("")},
       .is_excused = event.text("reason") == "not_found" || (timed_out && had_process_delay(cluster, event.node))});
}

bool RemoteReadFailures::explain(Cluster& cluster, const Exchange& exchange) const {
  const auto found = failures_.find(exchange.server);
  if (found == failures_.end()) return false;
  const auto is_recent = [&](const Failure& failure) { return exchange.sent <= failure.at + read_failure_period; };
  const bool omits_events = std::ranges::count_if(found->second, is_recent) >= read_failures_per_period;
  const auto is_explained = [&](const UnreadPartition& partition) {
    const std::string suffix = fmt::format("-{}", partition.index);
    return std::ranges::any_of(found->second, [&](const Failure& failure) {
      if (!failure.is_excused || !is_recent(failure)) return false;
      // An object's key has the topic id, which the metadata no longer has after the topic's deletion.
      const bool is_same = partition.topic.empty()
                               ? failure.partition.ends_with(suffix) && failure.object.contains(partition.topic_id.to_string())
                               : failure.partition == partition.topic + suffix;
      return is_same || (omits_events && is_tiered_partition(cluster, partition));
    });
  };
  const std::vector<UnreadPartition> unread = unread_partitions(exchange);
  return !unread.empty() && std::ranges::all_of(unread, is_explained);
}

}  // namespace squall::scenarios
