// Of each epoch of the metadata quorum, and of each leader epoch of each partition, at most one node leads: by what nodes do,
// and by what they take each other for.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/partition_map.h"
#include "base/types.h"
#include "harness/verdict/check.h"

namespace squall::scenarios {

class OneLeaderAnEpoch final : public Check {
 public:
  OneLeaderAnEpoch() : Check("one_leader_an_epoch", "The quorum and each partition have at most one leader per epoch.") {}

  // `node` holds `leader` (perhaps itself) for the leader of the quorum in `epoch`.
  void quorum_leader(std::string_view node, LeaderEpoch epoch, NodeId leader, Instant at);
  // In ZooKeeper mode: `broker` has become the controller in `epoch`, which is none of a quorum's.
  void znode_controller(LeaderEpoch epoch, NodeId broker, Instant at);
  // `leader` has begun to lead. A topic that was made anew under its name has another id.
  void partition_leader(std::string_view partition, std::string_view topic_id, LeaderEpoch epoch, NodeId leader, Instant at);
  // A fault destroyed the metadata: epochs may begin again.
  void forget_all();

 private:
  using Led = std::vector<std::pair<LeaderEpoch, NodeId>>;  // in the order in which it was heard of
  std::map<LeaderEpoch, NodeId> quorum_;
  std::map<LeaderEpoch, NodeId> znode_controllers_;
  PartitionMap<std::string, Led> partitions_;  // by the topic's id and name
};

}  // namespace squall::scenarios
