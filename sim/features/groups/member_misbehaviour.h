// Decides when a group member misbehaves in a way that the protocol permits. All of it ends at the heal.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/base/random.h"
#include "sim/engine/cluster.h"

namespace squall::scenarios {

class MemberMisbehaviour {
 public:
  MemberMisbehaviour(Cluster& cluster, ClientNode& node, runtime::World& world)
      : cluster_{cluster}, node_{node}, world_{world}, random_{world.fork_random("misbehaviour")} {}

  // Samples `probability`, in parts per million.
  [[nodiscard]] bool happens(std::int64_t probability) {
    if (probability == 0 || cluster_.healed || cluster_.stopping) return false;
    if (!random_.chance(static_cast<std::uint64_t>(probability), probability_certain)) return false;
    unsteady();
    return true;
  }

  // May wait: for a sample of `duration`, or until the heal.
  void stall(const Value& duration) {
    constexpr Duration step = std::chrono::milliseconds{100};
    const Instant until = world_.now() + duration.draw_duration(random_);
    while (!cluster_.healed && !cluster_.stopping && world_.now() < until) {
      unsteady();
      world_.sleep_until(std::min(until, world_.now() + step));
      unsteady();
    }
  }

  // A deadline that usually ends between sending a request and receiving its response.
  [[nodiscard]] Instant early_deadline() {
    return world_.now() + random_.between(Duration{std::chrono::microseconds{20}}, Duration{std::chrono::microseconds{500}});
  }

  // The member does something now that can explain a rebalance or its own eviction.
  void unsteady() { node_.unsteady_until = std::max(node_.unsteady_until, cluster_.now()); }

 private:
  Cluster& cluster_;
  ClientNode& node_;
  runtime::World& world_;
  Random random_;
};

}  // namespace squall::scenarios
