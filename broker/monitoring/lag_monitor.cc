#include "broker/monitoring/lag_monitor.h"

#include <utility>

#include "core/protocol/messages/list_offsets.h"
#include "core/runtime/deadline.h"

namespace squall::broker {

LagMonitor::LagMonitor(const MonitoredNode& node) : node_{node}, gate_{node.world} {}

void LagMonitor::start() {
  auto inside = gate_.enter();
  if (!inside) return;
  struct Running {
    std::shared_ptr<void> node;
    runtime::Gate::Inside inside;
  };
  channel_ = std::make_unique<BrokerChannel>(node_.world, node_.config, node_.control, "lag-monitor", 1);
  poller_ = node_.world.spawn("lag-monitor", [this, running = Running{node_.status.keep_alive(), *std::move(inside)}] {
    while (!gate_.closed()) {
      update(node_.world.now());
      count_many_groups();
      poll_leaders();
      runtime::sleep_for(node_.world, poll_interval);
    }
  });
}

void LagMonitor::stop() {
  if (channel_) channel_->stop();
  node_.world.cancel(poller_);
  gate_.close_and_wait();
}

void LagMonitor::update(Instant now) {
  ++updates_;
  std::size_t offsets = 0;
  const auto watch_offsets = [&](const GroupCoordinator::Group& group) {
    for (const auto& [topic, partitions] : group.offsets) {
      WatchedTopic& watched = topics_[topic];
      for (const auto& [index, committed] : partitions) {
        if (committed.is_of_deleted_topic(node_.groups.topics(), topic)) continue;
        if (++offsets <= exported_offsets_max) watch(topic, index, watched[index], now);
      }
    }
  };
  node_.groups.for_each(watch_offsets, exported_groups_max);
  for (auto& [name, topic] : topics_) std::erase_if(topic, [&](const auto& entry) { return entry.second.update != updates_; });
  std::erase_if(topics_, [](const auto& entry) { return entry.second.empty(); });
}

// A scrape must not wait, so it would count them all in one step.
void LagMonitor::count_many_groups() {
  constexpr std::size_t counted_at_scrape_max = 10'000;
  GroupCounts counts;
  if (node_.groups.size() > counted_at_scrape_max)
    node_.groups.for_each_in_slices([&](const GroupCoordinator::Group& group) { ++counts[group_state_name(group)]; });
  counted_ = std::move(counts);
}

LagMonitor::GroupCounts LagMonitor::group_counts() const {
  GroupCounts counts = counted_;
  if (counts.empty()) node_.groups.for_each([&](const GroupCoordinator::Group& group) { ++counts[group_state_name(group)]; });
  return counts;
}

void LagMonitor::watch(const std::string& topic, std::int32_t index, Watched& watched, Instant now) {
  if (std::exchange(watched.update, updates_) == updates_) return;
  const PartitionRef& replica = node_.partitions.table().find(topic, index);
  watched.is_local = replica != nullptr && replica->online() && (replica->leads() || replica->core().is_in_sync());
  if (watched.is_local) watched.history.add(now, replica->high_watermark());
}

void LagMonitor::poll_leaders() {
  constexpr std::int64_t latest_timestamp = -1;
  constexpr Duration timeout = std::chrono::seconds{2};
  std::map<NodeId, protocol::ListOffsetsRequest> requests;
  for (const auto& [name, partitions] : topics_) {
    const MetadataImage::Topic topic = node_.applied.image().find(name);
    for (const auto& [index, watched] : partitions) {
      const PartitionImage* const known = topic == nullptr || watched.is_local ? nullptr : topic->partition(index);
      if (known == nullptr || known->leader == no_node) continue;
      auto& asked = requests[known->leader].topics;
      if (asked.empty() || asked.back().name != name) asked.emplace_back().name = name;
      asked.back().partitions.push_back({.partition_index = index, .current_leader_epoch = -1, .timestamp = latest_timestamp});
    }
  }
  for (auto& [leader, request] : requests) {
    request.replica_id = no_node.value();  // as a consumer, which gets the high watermark
    const auto response = channel_->call(leader, request, runtime::deadline_in(node_.world, timeout));
    if (!response) continue;
    for (const auto& topic : response->topics) {
      for (const auto& partition : topic.partitions) {
        if (partition.error_code != 0) continue;
        topics_[topic.name][partition.partition_index].history.add(node_.world.now(), Offset{partition.offset});
      }
    }
  }
}

const OffsetHistory* LagMonitor::find(std::string_view topic, std::int32_t partition, Instant now) const {
  const auto partitions = topics_.find(topic);
  if (partitions == topics_.end()) return nullptr;
  const auto watched = partitions->second.find(partition);
  if (watched == partitions->second.end()) return nullptr;
  const OffsetHistory& history = watched->second.history;
  return !history.empty() && now - history.latest().at <= 4 * poll_interval ? &history : nullptr;
}

}  // namespace squall::broker
