// Opens the waivers of the service checks for damaged logs and lost metadata, and closes them after the repair.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "sim/engine/cluster.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

class DamageWaivers {
 public:
  // The `Subject::item` of a request that may use any server's internal logs.
  static constexpr std::string_view control_requests = "control requests";

  DamageWaivers(Cluster& cluster, ClusterModel& model, WaiverLedger& ledger);

  void event(const runtime::ProductEvent& event);
  // Call at each sample, and before an error is judged.
  void update();
  // Whether destroyed data may still affect the cluster.
  [[nodiscard]] bool disturbs() const { return has_lost_metadata_ || (!renewed_.empty() && model_.quiet.had_data_destroyed()); }
  // The name of a topic with a damaged log, even after its deletion. Empty for other topics.
  [[nodiscard]] std::string_view topic_name(const Uuid& id) const {
    return topics_.contains(id) ? topics_.at(id) : std::string_view{};
  }

 private:
  void renew(const Subject& scope, std::string_view what, NodeId server);
  void renew_replica(const std::string& log, NodeId server);

  Cluster& cluster_;
  const ClusterModel& model_;
  WaiverLedger& ledger_;
  std::set<std::pair<std::string, NodeId>> reported_;       // replicas that their servers found damaged after a fault
  std::vector<std::pair<WaiverRecord*, Instant>> renewed_;  // the open waivers, and when each was last needed
  std::map<Uuid, std::string> topics_;
  bool has_lost_metadata_ = false;
};

}  // namespace squall::scenarios
