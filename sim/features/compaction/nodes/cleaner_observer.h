// Audits the log cleaner of one broker. It sees each segment swap in the renames of its files, and compares the log before and
// after it. A swap that a crash interrupts is compared when the log is loaded again.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/features/compaction/nodes/compaction_rules.h"
#include "sim/verdict/check.h"
#include "sim/world/disk.h"

namespace squall::scenarios {

inline const CheckInfo compaction_valid_check{
    "compaction_valid", CheckKind::safety, Listed::with_inspector,
    "The log cleaner changes no record, and removes only what the rules of compaction allow."};

// `path` is always the directory of a log.
class CleanerObserver {
 public:
  // `node` outlives this object.
  CleanerObserver(CheckList& checks, std::string_view node) : check_{checks, compaction_valid_check}, node_{node} {}

  // A `.cleaned` segment is about to become a `.swap` segment, which recovery would complete.
  // The active segment's base offset is taken from the files.
  void swap_begins(sim::Disk& disk, const std::string& path, const CleaningLimits& limits);
  // The `.swap` segment `name` is about to get its final name.
  void swap_ends(sim::Disk& disk, const std::string& path, std::string_view name);
  // A swap begins whose limits are unknown, so the log can no longer be compared with its state before the previous swap.
  void unobserved_swap_begins(const std::string& path) { logs_.erase(path); }
  // The records from `end` on may be replaced by others.
  void truncating(const std::string& path, Offset end);
  // A new process has recovered the log.
  void loaded(sim::Disk& disk, const std::string& path, Offset start, Offset end);
  // A fault has damaged the log, so it cannot be compared with its earlier content.
  void forget(const std::string& path) { logs_.erase(path); }

 private:
  struct ParsedSegment {
    std::uint64_t size = 0;
    std::uint32_t rewrites = 0;
    std::vector<LoggedBatch> batches{};
  };
  struct CleanedLog {
    std::uint64_t directory = 0;                        // its inode, which tells it from a later log with the same path
    std::map<std::uint64_t, ParsedSegment> segments{};  // by inode
    std::vector<LoggedBatch> before{};                  // the last swap
    CleaningLimits limits{};
    Offset active_base{0};
  };

  struct Removals {
    std::uint64_t directory = 0;
    RemovedBatches batches{};
  };

  [[nodiscard]] CleanedLog* find(sim::Disk& disk, const std::string& path);
  // The batches of the segments, with the file `swap` counted as one of them.
  static std::vector<LoggedBatch> read(sim::Disk& disk, const std::string& path, CleanedLog& log, std::string_view swap);
  void compare(const CleanedLog& log, const std::vector<LoggedBatch>& after, const std::string& path, std::string_view actor);

  Check check_;
  std::string_view node_;
  std::map<std::string, CleanedLog> logs_;
  std::map<std::string, Removals> removals_;  // kept across restarts
};

}  // namespace squall::scenarios
