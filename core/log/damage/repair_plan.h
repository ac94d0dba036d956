// One attempt to repair a log (docs/reference/storage-faults.md#repair).
//
// Invariant: a repair is identical or whole. Either each damaged segment gets back its recorded hash, so that the indexes and
//            snapshots stay valid, or the log is refilled into a new directory.
// Invariant: a refill takes batches from several copies only while the partition is offline.
#pragma once

#include <functional>
#include <vector>

#include "core/log/damage/repair.h"

namespace squall::log {

class LogManager;

struct RepairPlan {
  RepairSources replicas{};  // all others
  RepairSources in_sync{};   // those that would replicate to this one if it gave up its log
  // Set for a follower, whose log becomes a copy of this one. Its `bounds` fails unless it leads in the follower's epoch.
  RepairSource* leader = nullptr;
  RepairSource* store = nullptr;
  bool is_offline = false;  // this replica leads, and nobody else uses its log
  bool is_retry = false;
  bool may_delete = false;          // enough other replicas are in sync, so the result may be `room_for_one`
  RepairSources other_followers{};  // the rest of the ISR
  std::int64_t copies_min = 1;      // of complete ISR members, for `room_for_one`
  // Ends all use of the log for the rest of the attempt. False if the replica's role has changed. May wait.
  std::function<bool()> pause = [] { return true; };
  // Runs the function while no log is created or removed. May wait.
  std::function<void(const std::function<void()>&)> exclusively = [](const std::function<void()>& work) { work(); };
};

// After a refill, `log` is closed, and `logs` has a new one. The caller keeps `log` alive. A missing end is copied only if the
// partition is offline. May wait.
[[nodiscard]] RepairResult repair_log(LogManager& logs, Log& log, const RepairPlan& plan);

// The sources that respond. May wait.
[[nodiscard]] std::vector<RepairSource*> answering(RepairSources sources);

}  // namespace squall::log
