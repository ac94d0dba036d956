// Reports to the group checks which offsets, groups and members the coordinators of server programs delete.
//
// It replays each server's copy of __consumer_offsets. A deletion that Kafka does not permit is not reported, so the checks
// take it for a loss.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "sim/engine/cluster.h"
#include "sim/features/groups/nodes/logged_group.h"
#include "sim/features/servers/audits/audit_scope.h"
#include "sim/features/servers/segment_appends.h"

namespace squall::scenarios {

class GroupChecks;
class TransactionChecks;

class GroupTombstones {
 public:
  GroupTombstones(const AuditScope& scope, GroupChecks& groups, TransactionChecks& transactions)
      : scope_{scope}, cluster_{scope.cluster}, groups_{groups}, transactions_{transactions} {}

  void appended(const SegmentAppend& append);
  void logged(NodeIndex server, std::string_view line);

 private:
  struct Replica {
    std::map<Offset, ByteBuffer> batches;  // to replay after a truncation
    std::map<std::string, LoggedGroup> groups;
  };
  // The changes that one batch makes to one group.
  struct Effect {
    LogChange change;
    std::optional<std::int32_t> upgraded_generation;  // of a classic group that had members at its tombstone
    bool deletes_subscribed_offset = false;
    std::optional<std::int32_t> epoch_before;
  };

  static std::map<std::string, Effect> apply(Replica& replica, const protocol::RecordBatchView& batch);
  // Returns whether all the deletions are permitted.
  bool report_offsets(const SegmentAppend& append, const std::string& id, const Effect& effect);
  void report(const SegmentAppend& append, const std::string& id, const LoggedGroup& group, const Effect& effect);

  AuditScope scope_;
  Cluster& cluster_;
  GroupChecks& groups_;
  TransactionChecks& transactions_;
  std::map<std::pair<NodeIndex, std::string>, Replica> replicas_;
};

}  // namespace squall::scenarios
