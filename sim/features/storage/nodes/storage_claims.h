// Compares what a node claims about its logs with what its disk would keep in a power cut.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "sim/features/storage/nodes/storage_invariants.h"
#include "sim/model/logs/stored_log.h"

namespace squall::scenarios {

class StorageClaims {
 public:
  // `node` outlives this object.
  StorageClaims(CheckList& checks, std::string_view node, NodeId server = no_node)
      : check_{checks, durability_claims_true_check}, node_{node}, server_{server} {}

  // The node treats the records below `end` as durable. `claim` says why, as in "its recovery point".
  void flushed(StoredLog& log, Offset end, std::string_view claim) const;
  // The first batch of `epoch` was appended.
  void epoch_written(const StoredLog& log, LeaderEpoch epoch) const;
  // The log was truncated to `end`, so later records will not be the ones that were flushed.
  // `log` has not been loaded again since.
  void truncated(const StoredLog& log, Offset end) const;
  // Recovery has checked the log in the directory `path`, and has removed its end if `has_truncated`.
  void recovered(sim::Disk& disk, const std::string& path, bool has_truncated) const;
  // The recovered log in the directory `path` gets its first role, so others may now learn where it ends.
  void starts_using(sim::Disk& disk, const std::string& path) const;
  // The node may write to the log from now on.
  void opened(const StoredLog& log) const;
  // The log in the directory `path` was removed.
  void removed(sim::Disk& disk, const std::string& path) const;
  // A file or directory is about to be renamed.
  void renaming(sim::Disk& disk, const std::string& from, const std::string& to) const;
  // The node relies on the file `path`, if that exists. `moment` says when, as in "started".
  void relies_on(sim::Disk& disk, const std::string& path, std::string_view moment) const;
  // The node reports that it has lost durable records, although no fault has corrupted a disk.
  void reported_damage(std::string_view partition, std::string_view reason, Offset to = no_offset,
                       Offset from = no_offset) const;
  // A fault has made the node's read of these records fail. Its reports of damage there are permitted until `repaired`.
  void read_failed(std::string_view partition, Offset from, Offset to);
  // The node may have to copy this compacted log again. Its reports about that are permitted until `repaired`.
  void may_copy_again(std::string_view partition);
  void repaired(std::string_view partition);
  // The node chooses between diverged copies of a log, which `copies` directories hold. It then lists the offsets below `to` as
  // missing, also at later starts.
  void reported_diverged_copies(std::string_view partition, std::size_t copies, Offset to);
  // The node reports a loss of unknown extent. `lacks_directory` says that a fault has wiped a directory, or keeps one offline.
  // The report may be repeated at later starts.
  void reported_unknown_loss(std::string_view partition, bool lacks_directory);
  // The process has stopped using the log directory `path`.
  void stopped(sim::Disk& disk, const std::string& path) const;

 private:
  [[nodiscard]] Subject of_log(std::string_view path) const { return replica_at(path, server_); }
  [[nodiscard]] Subject of_file(std::string_view path) const;

  Check check_;
  std::string_view node_;
  NodeId server_;
  std::set<std::pair<std::string, Offset>> diverged_;  // the partition and `to`
  std::set<std::string, std::less<>> unknown_losses_;
  std::map<std::string, WaiverRecord*, std::less<>> read_errors_;
};

}  // namespace squall::scenarios
