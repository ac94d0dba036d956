// The checks `replicas_equal`, `log_matching` and `compaction_valid` for server programs, on their segment files.
//
// The leaders report which offsets are committed. Only those are compared, because an uncommitted tail may differ.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/engine/run_driver.h"
#include "sim/features/compaction/nodes/compaction_rules.h"
#include "sim/features/replication/nodes/replicas_equal.h"
#include "sim/features/servers/audits/audit_scope.h"
#include "sim/features/servers/segment_files.h"
#include "sim/features/servers/server_evidence.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

class ReplicaComparison {
 public:
  ReplicaComparison(const AuditScope& scope, RunDriver& driver, CheckList& checks);

  // Call it while the servers run and no topic changes. Empty if the run stops before the comparison.
  [[nodiscard]] std::optional<ComparedReplicas> run();
  // The first comparison that was due but impossible; empty if there is none. The run cannot pass with one.
  [[nodiscard]] const std::string& missed() const { return missed_; }

 private:
  struct Committed {
    std::string topic;
    std::int32_t index = 0;
    PartitionView view;  // from before the requests
    Offset start = no_offset;
    Offset end = no_offset;  // stays so if the leader does not respond
  };
  struct Copy {
    const ServerNode* server = nullptr;
    SegmentFiles files;
    Offset required_from;  // only a cleaner may have removed later records
  };

  void request_offsets(runtime::World& world, Instant deadline);
  void compare_partition(const Committed& partition);
  void compare_only_replica(const Committed& partition);
  [[nodiscard]] Offset required_start(const Committed& partition, const ServerNode& server, Offset first_segment);
  void check_complete(const Committed& partition, const Copy& copy) const;
  [[nodiscard]] bool may_be_compacted(const std::string& topic) const;
  [[nodiscard]] std::vector<CompactedReplica> read_records(const Committed& partition, const std::vector<Copy>& copies) const;
  [[nodiscard]] bool horizon_may_have_passed(const std::string& topic) const;
  void compare_with_writes(const Committed& partition, const std::vector<Copy>& copies);
  [[nodiscard]] Offset compared_metadata_start(const ServerNode& server, const SegmentFiles& files);
  void compare_metadata_logs();
  void omit(std::string subject, std::string reason);
  void miss(const Subject& log, std::string subject, std::string reason);

  AuditScope scope_;
  Cluster& cluster_;
  const ClusterModel& model_;
  RunDriver& driver_;
  ReplicasEqual equal_;
  std::set<std::string> reconfigured_;  // the topics whose compaction an operator has changed; "" stands for all
  std::vector<Committed> partitions_;
  Offset metadata_committed_ = no_offset;
  ComparedReplicas result_;
  std::string missed_;
};

}  // namespace squall::scenarios
