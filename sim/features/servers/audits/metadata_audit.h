// Checks the metadata log and its snapshots from the writes of server programs. A batch counts as committed once the leader has
// reported a high watermark above it.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/features/quorum/nodes/committed_metadata.h"
#include "sim/features/quorum/nodes/quorum_checks.h"
#include "sim/features/servers/audits/audit_scope.h"
#include "sim/features/servers/audits/epoch_audit.h"

namespace squall::scenarios {

class MetadataAudit {
 public:
  MetadataAudit(const AuditScope& scope, EpochAudit& epochs);

  void appended(const SegmentAppend& append);
  void writes(NodeIndex server, std::string_view path, ByteView bytes);
  void sample();
  // Whether a replica has joined the ISR with a short log, and the metadata that could explain it is not committed.
  [[nodiscard]] bool has_undecided_join() const { return !short_joins_.empty(); }
  // Whether committed batches could not be found among the writes, or not be decoded.
  [[nodiscard]] bool is_incomplete() const { return is_incomplete_; }

 private:
  struct Snapshot {
    NodeIndex server = 0;
    LogPrefix id;
    ByteBuffer bytes;
  };
  struct Registration {
    std::int64_t epoch = -1;
    std::uint32_t incarnation = 0;  // of the process that ran when the controller wrote it
  };
  struct ShortJoin {
    raft::PartitionKey key;
    std::string topic;
    NodeId replica;
    Instant at{};
    Offset written_end;  // of the metadata log, when the replica was read
    std::string what;
  };

  [[nodiscard]] bool replay(const WrittenBatch& batch);
  void commit(const WrittenBatch& batch);
  void check_durable(const WrittenBatch& batch) const;
  void report_short_joins();
  void check_joined_replicas(raft::PartitionKey key, std::string_view topic, const raft::PartitionImage& state);

  AuditScope scope_;
  EpochAudit& epochs_;
  std::vector<NodeId> voters_;  // at the last sample
  OneLeaderAnEpoch one_leader_{scope_.checks};
  CommittedNeverTruncated never_truncated_{scope_.checks};
  LeaderCompleteness completeness_{scope_.checks};
  UncleanElections unclean_;
  CommittedMetadata committed_;
  std::map<Offset, const WrittenBatch*> committed_batches_;
  LeaderEpoch committed_in_{0};  // the epoch of the leader that reported the last commit
  bool is_incomplete_ = false;
  std::pair<LeaderEpoch, Offset> last_written_{LeaderEpoch{0}, Offset{0}};  // the log end of the newest leader
  std::map<const WrittenBatch*, std::vector<std::uint32_t>> incarnations_;  // of the servers, for each uncommitted batch
  std::map<NodeId, Registration> registrations_;
  std::map<raft::PartitionKey, raft::PartitionImage> partitions_;
  std::map<std::pair<NodeIndex, std::string>, ByteBuffer> partial_snapshots_;
  std::vector<ShortJoin> short_joins_;
  std::vector<Snapshot> snapshots_;  // that wait for the commit of their last record
};

}  // namespace squall::scenarios
