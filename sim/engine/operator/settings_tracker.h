// Keeps the plan's min ISR, unclean election and flush settings current, for the checks and the fault atlas.
// While a change propagates, brokers may use either value, so the plan holds the one that guarantees less.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/engine/cluster.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

[[nodiscard]] bool enables_unclean_election(const ConfigEntries::value_type& setting);

class SettingsTracker {
 public:
  struct Change {
    const StepSpec* step = nullptr;
    std::uint64_t number = 0;
  };

  SettingsTracker(Cluster& cluster, ClusterModel& model) : cluster_{cluster}, model_{model} {}

  // Call before any broker can see the new settings.
  [[nodiscard]] Change begin(const StepSpec& step);
  // Call when every broker uses them.
  void commit(Change change);
  // Commits a dynamic change once it is in the metadata of every running server. Does not block.
  void commit_when_propagated(Change change);

 private:
  using Key = std::pair<std::string, std::string>;  // topic (empty: all brokers), setting
  [[nodiscard]] bool is_pending(Change change, const std::string& setting) const;
  void update_flush_policy(const StepSpec& step) const;

  Cluster& cluster_;
  ClusterModel& model_;
  std::map<Key, std::uint64_t> pending_;  // the newest uncommitted change of each setting
  std::uint64_t changes_ = 0;
};

}  // namespace squall::scenarios
