// Tiered storage of one broker (docs/reference/tiered-storage.md): the object store, the segment metadata, and the background
// tasks that upload and delete segments. It exists only if remote.log.storage.system.enable is true.
#pragma once

#include <memory>
#include <string>

#include "broker/node/node_status.h"
#include "broker/tiered/recovery/leader_recovery.h"
#include "broker/tiered/upload/copy_checks.h"
#include "broker/tiered/upload/remote_cleaner.h"
#include "broker/tiered/upload/uploader.h"
#include "core/runtime/gate.h"

namespace squall::broker {

class TieredStorage {
 public:
  // Does no I/O. The references outlive it; `cluster_id` is set by the time of `start`.
  TieredStorage(runtime::World& world, const BrokerConfig& config, const NodeStatus& status, const std::string& cluster_id,
                ControlPlane& control, const LocalPartitions& partitions);
  TieredStorage(const TieredStorage&) = delete;
  TieredStorage& operator=(const TieredStorage&) = delete;

  // Once the partitions are loaded.
  void start();
  // May wait. Cancels uploads and deletions; the next leader completes or undoes them.
  void stop();
  // Takes the dynamic settings. Never waits.
  void configure(const MetadataImage& image);
  // The partitions have new roles or settings. May wait for the log of a former mirror.
  void follow(const MetadataImage& before, const MetadataImage& image, const ImageChange& change);
  // A repair has taken replicas offline or opened them again. May wait like `follow`.
  void follow_repairs();
  // Starts to record the partition's `unrecorded_deletion`. Never waits.
  void record_deletion(const PartitionRef& partition);
  // May wait, to write a barrier. Returns true if the replica is online, and `metadata()` shows every deletion that an earlier
  // disabling of its topic's remote storage can still cause. Returns false while it is disabled.
  [[nodiscard]] bool fence_deletions(const PartitionRef& partition);

  [[nodiscard]] ObjectStore& store() { return *store_; }
  [[nodiscard]] RemoteMetadata& metadata() { return metadata_; }
  // The same object at all times.
  [[nodiscard]] const TieredSettings& settings() const { return settings_; }

 private:
  void watch_partitions();
  void enqueue_partitions();
  void watch_leaders();
  void review_leader(const PartitionRef& partition);
  void review_copies(const PartitionRef& partition);
  [[nodiscard]] TaskResult sync_start(const RemotePartitionId& id);
  void distrust_copies(const MetadataImage::Topic& topic) const;
  void collect(runtime::MetricPage& page) const;

  runtime::World& world_;
  const NodeStatus& status_;
  TieredSettings settings_;
  std::unique_ptr<ObjectStore> store_;
  RemoteFailureLog failures_;
  RemoteMetadataTopic metadata_;
  TieredContext context_;
  SegmentUploader uploader_;
  RemoteCleaner cleaner_;
  RemoteScrubber scrubber_;
  LeaderRecovery recovery_;
  PartitionTaskQueue uploads_;
  PartitionTaskQueue cleanups_;
  PartitionTaskQueue starts_;
  PartitionTaskQueue confirmations_;
  PartitionTaskQueue scrubs_;
  PartitionTaskQueue recoveries_;
  runtime::News changes_;
  runtime::Gate fibers_;
  std::shared_ptr<const runtime::Metrics::Collector> collector_;
};

}  // namespace squall::broker
