// Compares a broker's log files before and after a power cut, so that the atlas waives only what the cut really dropped.
#pragma once

#include <string>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/model/cluster_model.h"
#include "sim/targets/replica_content.h"

namespace squall::scenarios {

class PowerCutSurvey {
 public:
  // Reads the files of the server's replicas. Very large logs are left out; for those the flush policy decides.
  PowerCutSurvey(Cluster& cluster, ClusterModel& model, const ServerNode& server);
  // Call after the cut.
  [[nodiscard]] Survivors survivors() const;

 private:
  struct Replica {
    PartitionId partition = 0;
    std::string path;
    std::vector<StoredBatch> batches;
    bool has_hidden_batches = false;  // after a corrupt header, so the survey cannot tell whether they survive
  };

  void read_directories(ClusterModel& model, const ServerNode& server);

  Cluster& cluster_;
  NodeIndex node_;
  std::vector<Replica> replicas_;
};

[[nodiscard]] Survivor compare_logs(const std::vector<StoredBatch>& before, const std::vector<StoredBatch>& after);
// Whether the batches hold every offset in [start, end).
[[nodiscard]] bool covers_offsets(const std::vector<StoredBatch>& batches, Offset start, Offset end);

}  // namespace squall::scenarios
