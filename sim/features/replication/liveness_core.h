// The core of a cluster: all of it but one server, which is cut off when everything else is healed. A cluster that is healed
// whole may hide that it waits for a node which it could do without; the core must work by itself.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/model/cluster_model.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

class LivenessCore {
 public:
  // Draws a server and cuts all its links, until the network is healed. Nothing where none can be spared: the others must be a
  // majority of voters that do not change, with a broker among them, and have what they had stored.
  [[nodiscard]] static std::optional<LivenessCore> cut_out(Cluster& cluster, ClusterModel& model, CheckList& checks);

  // What the core still lacks, in words; nothing when all its brokers serve, it has the controller, and each declared
  // partition has had a leader and an ISR of just its replicas in the core. One that has nobody in sync or eligible there is
  // let off.
  [[nodiscard]] std::optional<std::string> lacks();
  // Of the partitions that have come so far, those with min.insync.replicas in the core.
  [[nodiscard]] const std::vector<PartitionId>& writable() const { return writable_; }
  // Whether too few of the partition's replicas are in the core by now. A reassignment that was in flight at the isolation can
  // complete afterwards, and move a writable partition to the isolated broker.
  [[nodiscard]] bool has_left_core(const PartitionHistory& partition) const;
  // Reports a finding of `core_recovers`.
  void fail(std::string_view code, const Subject& subject, std::string_view what) const;

 private:
  LivenessCore(const Cluster& cluster, const ClusterModel& model, const Check& check, NodeIndex outsider, NodeId id)
      : cluster_{&cluster}, model_{&model}, check_{check}, outsider_{outsider}, id_{id}, awaited_{model.partitions} {}
  // Opens the waiver if so.
  [[nodiscard]] bool lacks_tier_metadata(const PartitionHistory& partition) const;
  [[nodiscard]] bool is_settled(PartitionId partition);

  const Cluster* cluster_;
  const ClusterModel* model_;
  Check check_;
  NodeIndex outsider_;
  NodeId id_;  // of the outsider; `no_node` if it is of the ensemble
  std::vector<PartitionId> awaited_;
  std::vector<PartitionId> writable_;
};

}  // namespace squall::scenarios
