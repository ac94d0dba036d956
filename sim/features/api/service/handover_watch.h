// Judges what happens to a broker's partitions when its process ends (leaders_handed_over).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/features/api/history/service_checks.h"
#include "sim/model/quiet_periods.h"

namespace squall::scenarios {

class HandoverWatch {
 public:
  // The servers are configured. Needs an inspector.
  HandoverWatch(Cluster& cluster, const QuietPeriods& quiet, CheckList& checks)
      : cluster_{cluster},
        quiet_{quiet},
        check_{checks, leaders_handed_over_check},
        alive_at_(cluster.first_node + cluster.servers.size(), cluster.now()),
        incarnations_(cluster.first_node + cluster.servers.size()) {}

  void event(const runtime::ProductEvent& event);
  void note_alive(const runtime::ProductEvent& event) {
    if (event.node < alive_at_.size()) alive_at_[event.node] = event.at;
  }
  // About every 100 ms.
  void sample();

 private:
  // A restart that ended a quiet period, and that no other fault has followed.
  struct Shutdown {
    const ServerNode* server = nullptr;
    std::size_t faults = 0;  // injected so far, including this one
    std::uint32_t incarnation = 0;
    Instant requested{};
    std::optional<Instant> stopped;
  };

  void judge_dead_brokers();
  void find_shutdown();
  // Returns whether the shutdown is fully judged.
  [[nodiscard]] bool judge_shutdown(Shutdown& shutdown);
  void judge_partitions_left(const ServerNode& server);

  Cluster& cluster_;
  const QuietPeriods& quiet_;
  Check check_;
  std::vector<Instant> alive_at_;            // by server: when it last had a process
  std::vector<std::uint32_t> incarnations_;  // by server, at the last sample: a restart can complete before the next one
  Instant control_changed_{};                // a new controller or ZooKeeper leader starts all sessions again
  std::size_t faults_seen_ = 0;
  std::optional<Shutdown> shutdown_;
};

}  // namespace squall::scenarios
