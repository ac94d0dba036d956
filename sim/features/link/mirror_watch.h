// Follows the logs of the mirrored topics in both clusters, and compares every replica of a mirror with its source.
// It reads files and metadata without a request, so it does not change the run.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/client/topic_partition.h"
#include "sim/engine/cluster.h"
#include "sim/features/link/cutover_rules.h"
#include "sim/features/link/link_checks.h"
#include "sim/features/link/link_waivers.h"
#include "sim/features/link/mirror_comparison.h"
#include "sim/targets/node_inspector.h"
#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {

struct MirrorReplica {
  const ServerNode* server = nullptr;
  ReplicaStatus status;
};

struct MirroredPartition {
  struct SourceReplica {
    std::string path;
    LogCursor cursor;
    BatchTree::Index last = BatchTree::none;
  };

  client::TopicPartition name;
  BatchTree& source;
  std::map<NodeIndex, SourceReplica> source_replicas{};
  Offset source_start{0};                       // the highest of any replica
  std::optional<Offset> lost_from{};            // the lowest committed offset that a leader of the source has lacked
  Offset mirror_end{0};                         // the highest high watermark at the destination
  Offset appended_end{0};                       // the highest log end at the destination
  std::int64_t skipped = 0;                     // records that the source deleted before they were copied
  std::int64_t skipped_later = 0;               // those of them that follow a copied record
  Offset skipped_end{0};                        // of the last gap that had records
  BatchTree::Index mirrored = BatchTree::none;  // the furthest batch that a replica was seen to hold
  std::optional<Offset> own_from{};             // after the cutover: the first offset that is not the source's
  Offset inherited_end{0};                      // the log end at the cutover, after its markers
  Offset kept_end{0};                           // the part of that log which every later leader has had
  std::map<NodeIndex, std::pair<Offset, Offset>> compared{};  // by replica: its log start and end at the last comparison
  std::vector<SourceHole> source_holes{};
  MirrorStops stops{};
  bool may_move_end = false;            // a leader was elected after the cutover, before the end was committed
  std::int64_t lost_after_cutover = 0;  // the source's records that a later leader's end has dropped

  [[nodiscard]] Subject subject(std::string_view group = {}) const {
    return {.topic = name.topic, .partition = name.partition.value(), .group = group};
  }
};

class MirrorWatch {
 public:
  using Partitions = std::map<std::string, MirroredPartition, std::less<>>;  // by directory name

  // `model` is the destination's.
  MirrorWatch(Cluster& source, BatchTrees& source_batches, Cluster& destination, ClusterModel& model, const LinkChecks& checks,
              LinkWaivers& waivers)
      : source_{source},
        source_batches_{source_batches},
        destination_{destination},
        model_{model},
        checks_{checks},
        waivers_{waivers} {}

  // Call when the source has its preloaded data and no other records. Earlier events are ignored.
  void start();
  void event(const runtime::ProductEvent& event);
  // Compares the replicas that have changed since the last call, or all of them.
  void compare(bool all = false);
  // From now on the destination may append batches of its own.
  void make_writable() { writable_since_ = writable_since_.value_or(source_.now()); }
  [[nodiscard]] bool is_writable() const { return writable_since_.has_value(); }
  // The check for data that the link cannot copy again, so that any loss since the start of the cutover counts.
  [[nodiscard]] Check since_cutover(const Check& check) const { return check.during(writable_since_.value_or(source_.now())); }
  // Notes where each partition's own batches start. False, to be repeated, while no running server knows that the cutover
  // has finished, or a partition has no running leader.
  [[nodiscard]] bool find_cutover_offsets();

  [[nodiscard]] const Partitions& partitions() const { return partitions_; }
  [[nodiscard]] const MirroredPartition* find(const client::TopicPartition& name) const;
  [[nodiscard]] bool is_mirrored(std::string_view topic) const;
  [[nodiscard]] bool may_be_compacted(std::string_view topic) const { return source_.plan.may_be_compacted(topic); }
  // The newest metadata of the destination's servers that have a process. Null if none has any.
  [[nodiscard]] std::shared_ptr<const raft::MetadataImage> image() const;

  // ---- mirror_progress.cc ----
  // The committed records that the mirrors lack. Their age counts from `since` at the earliest.
  [[nodiscard]] Lag lag(Instant since) const;
  // Whether the mirrors have committed all preloaded records that the source still has. Nothing without such records.
  [[nodiscard]] std::optional<bool> has_copied_preload() const;
  // Grows whenever a replica at the destination does.
  [[nodiscard]] std::int64_t copied_offsets() const;
  // Whether a source leader has a transaction without a marker below its high watermark.
  [[nodiscard]] bool source_has_open_transaction();
  // Why the destination is not yet in its final state; nothing if it is. Call only while both clusters get no writes.
  [[nodiscard]] std::optional<std::string> unfinished();
  // Reports each mirror that has stopped although its source lost nothing.
  void judge_end();

 private:
  // Null if the link does not mirror it.
  [[nodiscard]] MirroredPartition* partition_named(std::string_view directory);
  [[nodiscard]] MirroredPartition* partition_of(const ReplicaStatus& replica);
  // The online replicas of the destination. Costs O(replicas).
  [[nodiscard]] std::vector<MirrorReplica> replicas() const;
  void note_source_loss(MirroredPartition& partition, Offset from);
  void note_source_start(MirroredPartition& partition, Offset start);
  void source_event(const runtime::ProductEvent& event, MirroredPartition& partition);
  void read_source_replica(MirroredPartition& partition, NodeIndex node, Offset until);
  void read_source();
  [[nodiscard]] MirrorComparison compare_files(const MirroredPartition& partition, const MirrorReplica& replica);
  [[nodiscard]] MirrorComparison compare_replica(MirroredPartition& partition, const MirrorReplica& replica);

  // mirror_progress.cc
  [[nodiscard]] std::optional<std::string> unfinished_topic(const std::string& topic, const raft::MetadataImage& source,
                                                            const raft::MetadataImage& destination) const;
  [[nodiscard]] std::optional<std::string> unfinished_replica(const MirrorReplica& replica,
                                                              const raft::MetadataImage& destination);

  Cluster& source_;
  BatchTrees& source_batches_;
  Cluster& destination_;
  ClusterModel& model_;
  const LinkChecks& checks_;
  LinkWaivers& waivers_;
  Partitions partitions_;
  bool is_started_ = false;
  std::optional<Instant> writable_since_;
};

}  // namespace squall::scenarios
