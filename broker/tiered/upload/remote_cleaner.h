// Deletes remote segments: by retention, below the log start, of abandoned uploads, and of disabled or deleted topics.
//
// A partition's leader cleans it. After the topic's deletion, the leader of its partition of __remote_log_metadata does.
//
// Invariant: the log start offset durably passes a segment before DELETE_SEGMENT_STARTED is recorded, and objects are deleted
// only after that record has been read back. An object without a record is deleted only if a listing showed it before this
// broker caught up with the records, every retained offset is local or has a recorded copy, and no replica can rely on it.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/tiered/upload/remote_policy.h"
#include "broker/tiered/upload/task_queue.h"
#include "broker/tiered/upload/tiered_context.h"

namespace squall::broker {

class RemoteCleaner {
 public:
  explicit RemoteCleaner(TieredContext& context);

  // May wait. Does one round of the partition's work. Calls for one partition must not overlap.
  [[nodiscard]] TaskResult clean(const RemotePartitionId& id);

  // Whether the published image proves that the topic was deleted, and objects may be left.
  [[nodiscard]] bool needs_removal(const RemotePartitionId& id, const RemotePartition& remote) const;
  // Whether the published image has the topic, without remote.storage.enable.
  [[nodiscard]] bool is_disabled(const RemotePartitionId& id) const;

 private:
  using Step = std::expected<void, std::string>;

  [[nodiscard]] std::expected<TaskResult, std::string> run_round(const RemotePartitionId& id);
  [[nodiscard]] std::expected<TaskResult, std::string> clean_as_leader(const RemotePartitionId& id, const Leadership& leader);
  // The partition's state, or null if the leadership has ended or the state is being reloaded. Valid until the next wait.
  [[nodiscard]] const RemotePartition* state(const RemotePartitionId& id, const Leadership& leader) const;
  [[nodiscard]] bool confirm(const Leadership& leader);
  [[nodiscard]] Step abort_abandoned(const RemotePartitionId& id, const Leadership& leader);
  [[nodiscard]] Step skip_deleted_offsets(const RemotePartitionId& id, const Leadership& leader);
  [[nodiscard]] Step apply_retention(const RemotePartitionId& id, const Leadership& leader);
  [[nodiscard]] Step start_deletions(const RemotePartitionId& id, const Leadership& leader);
  // Returns whether more may be left.
  [[nodiscard]] std::expected<bool, std::string> finish_deletions(const RemotePartitionId& id, const Leadership& leader);

  // ---- segment_adoption.cc ----
  // The first retained offsets, at or after `from`, that are in neither tier and were not deleted.
  [[nodiscard]] std::optional<OffsetGap> lost_offsets(const RemotePartitionId& id, const Leadership& leader, Offset from) const;
  [[nodiscard]] Step adopt_segments(const RemotePartitionId& id, const Leadership& leader);
  [[nodiscard]] Step adopt(const RemotePartitionId& id, const Leadership& leader, RemoteSegment segment);

  // ---- orphan_sweep.cc ----
  // May wait. Reads the segments of the objects `keys`, and returns the complete ones. A corrupt one has no value.
  using StoredCopies = std::map<Uuid, std::optional<RemoteSegment>>;
  [[nodiscard]] std::expected<StoredCopies, std::string> read_complete_copies(const RemotePartitionId& id,
                                                                              const std::vector<std::string>& keys);
  [[nodiscard]] bool is_sweep_due(const RemotePartitionId& id);
  [[nodiscard]] Step sweep(const RemotePartitionId& id, const Leadership& leader);
  [[nodiscard]] Step remove_partition(const RemotePartitionId& id);
  [[nodiscard]] Step remove_objects(const RemotePartitionId& id, const std::vector<std::string>& keys, std::string_view reason);

  TieredContext& context_;
  Random sweep_jitter_;
  std::map<RemotePartitionId, Instant> sweeps_due_;
  runtime::Counter& deleted_segments_;
  runtime::Counter& deleted_orphans_;
  runtime::Counter& adopted_segments_;
  runtime::Counter& errors_;
};

}  // namespace squall::broker
