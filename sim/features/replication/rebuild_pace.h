// Computes a rebuild's rate, its limit and its expected end from a series of measurements. Bytes are in real units.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>

#include "sim/targets/node_inspector.h"
#include "sim/verdict/impact/cluster_impact.h"

namespace squall::scenarios {

// A replication throttle of one broker (KIP-73). The traffic of in-sync replicas counts against it too.
struct ThrottleUse {
  std::optional<std::int64_t> rate;
  std::int64_t bytes = 0;  // cumulative
};

struct BrokerWork {
  ThrottleUse as_follower;
  ThrottleUse as_leader;
  MachineWork machine;
};

struct RebuildSample {
  Instant at;
  std::int64_t bytes_copied = 0;
  std::int64_t bytes_left = 0;
  std::shared_ptr<const std::map<NodeId, BrokerWork>> brokers{};
};

// The way that the remaining bytes take.
struct RebuildRoute {
  NodeId follower = no_node;
  std::set<NodeId> leaders{};
  bool is_follower_throttled = false;
  std::set<NodeId> throttled_leaders{};
  std::int64_t round_trip_rate = 0;  // bytes per second with one full fetch of a partition per round trip; 0: unknown

  [[nodiscard]] bool is_throttled() const { return is_follower_throttled || !throttled_leaders.empty(); }
};

struct RebuildPace {
  std::int64_t bytes_per_second = 0;
  RebuildLimit limit = RebuildLimit::unknown;  // known if at least half of it is used
  std::int64_t throttle = 0;
  std::optional<Duration> time_left{};  // if the backlog shrinks
};

// `samples` are in order of time, and not empty.
[[nodiscard]] RebuildPace pace_of(std::span<const RebuildSample> samples, const RebuildRoute& route);
// The samples from the last one at or before `from`.
[[nodiscard]] std::span<const RebuildSample> samples_since(std::span<const RebuildSample> samples, Instant from);

// Estimates from the offsets and the mean record size where retention has changed a log's start.
[[nodiscard]] std::int64_t bytes_between(const LogExtent& shorter, const LogExtent& longer);

}  // namespace squall::scenarios
