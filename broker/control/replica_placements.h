// Compares the logs that a start has found with the directories in which the cluster places them (KIP-858).
//
//   The replica's directory   The broker has            Result
//   is online                 a restored older log      listed as `end-missing`, if it would be elected
//   is online                 anything else             trusted: the directory vouches for its own logs
//   is missing                no log                    an empty log, listed as `directory-missing`
//   is offline                no log                    the replica is offline
//   is missing or offline     a log of the last epoch   trusted: it was moved
//   is missing or offline     an older log              listed as `end-missing`
//   is not known              no log                    as if missing, if any directory of the last start is missing
//
// Invariant: the damage is durable before the record or the controller learns the replica's new directory.
// Calls may wait, and must not overlap.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/control/managed_control_plane.h"
#include "broker/control/placement_record.h"
#include "core/log/log_manager.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

// The recorded directories that are neither online nor offline.
[[nodiscard]] std::map<Uuid, std::string> missing_directories(const PlacementRecord& record, const log::LogManager& logs);

class ReplicaPlacements {
 public:
  using Store = std::function<bool(const PlacementRecord&)>;  // returns whether the record is durable

  ReplicaPlacements(const ControlPlaneSetup& setup, Store store) : setup_{setup}, store_{std::move(store)} {}

  // Call once, before the partitions are loaded from `image`. `is_older_copy`: the broker has served since its clean-shutdown
  // marker.
  void check(const raft::MetadataImage& image, PlacementRecord stored, const std::function<bool()>& is_older_copy = nullptr);
  // Call before `image` is applied, if the metadata has no directories. An offline directory may hold older copies of new logs.
  void note_new_replicas(const raft::MetadataImage& image, const std::string& topic);
  // Call after `image` is applied. Records completed repairs, and reports replicas that lead after an unclean shutdown.
  void update(const raft::MetadataImage& image);

 private:
  void open_compared_logs(const raft::MetadataImage& image);
  void check_replica(raft::PartitionKey key, const log::TopicPartition& name, const raft::PartitionImage& state);
  void report_absent_directory(const log::Log& log, Uuid directory) const;
  void report_restarted_leaders(const raft::MetadataImage& image);
  void store();

  ControlPlaneSetup setup_;
  Store store_;
  PlacementRecord record_;
  PlacementRecord stored_;
  std::map<Uuid, std::string> newly_missing_;  // since the last start
  std::set<Uuid> marked_;                      // see log::mark_lost_directory
  std::set<raft::PartitionKey> last_in_sync_;  // this broker has been their only ISR member since its unclean shutdown
  bool has_offline_directory_ = false;
};

}  // namespace squall::broker
