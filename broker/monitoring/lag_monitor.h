// Follows the high watermarks of the partitions for which this broker's groups have committed offsets.
//
// A local in-sync replica is read at each scrape. The others are known only while `start` has their leaders polled.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "broker/control/broker_channel.h"
#include "broker/monitoring/collectors.h"
#include "broker/monitoring/offset_history.h"
#include "core/runtime/gate.h"

namespace squall::broker {

[[nodiscard]] inline std::string_view group_state_name(const GroupCoordinator::Group& group) {
  return group.consumer ? group.consumer->state() : to_string(group.classic.state);
}

class LagMonitor {
 public:
  static constexpr Duration poll_interval = std::chrono::seconds{5};

  explicit LagMonitor(const MonitoredNode& node);

  void start();
  // May wait.
  void stop();

  // Never waits. Adds and drops partitions to match the committed offsets, and samples those that are local.
  void update(Instant now);
  // Null unless the partition has a recent sample.
  [[nodiscard]] const OffsetHistory* find(std::string_view topic, std::int32_t partition, Instant now) const;
  // Never waits. The number of groups in each state. With very many groups, it dates from the last poll.
  using GroupCounts = std::map<std::string_view, std::size_t>;
  [[nodiscard]] GroupCounts group_counts() const;

 private:
  struct Watched {
    OffsetHistory history;
    std::uint64_t update = 0;  // the last one that found a committed offset
    bool is_local = false;
  };
  using WatchedTopic = std::map<std::int32_t, Watched>;

  void watch(const std::string& topic, std::int32_t index, Watched& watched, Instant now);
  void poll_leaders();
  void count_many_groups();

  const MonitoredNode& node_;
  std::map<std::string, WatchedTopic, std::less<>> topics_;
  GroupCounts counted_;  // empty unless there were very many
  std::uint64_t updates_ = 0;
  std::unique_ptr<BrokerChannel> channel_;  // null until `start`
  runtime::FiberId poller_;
  runtime::Gate gate_;
};

}  // namespace squall::broker
