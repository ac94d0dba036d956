// The log cleaner of one node: picks the dirtiest compacted logs, runs passes over them, and limits their I/O rate.
//
// It starts no fiber and registers no metric until a compacted log may have something to clean.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "core/log/cleaner/pass.h"
#include "core/log/cleaner/settings.h"
#include "core/runtime/condition.h"
#include "core/runtime/gate.h"

namespace squall::log {

class ManagerState;

class Cleaner {
 public:
  // Its fibers keep `manager`, which owns it, alive.
  explicit Cleaner(ManagerState& manager);

  // The rate limit applies at once, and the rest from the next pass.
  void configure(const CleanerSettings& settings);
  void start();
  // A compacted log may have something to clean. Does not wait.
  void activate();
  // Interrupts the passes. Does not wait.
  void stop();
  // May wait for a swap that has begun.
  void join() { workers_inside_.close_and_wait(); }
  // Cleans each log that is due once, dirtiest first. Returns whether a pass completed. May wait.
  bool clean_due_logs();

 private:
  struct Failure {
    std::weak_ptr<Log> log;
    Duration delay{};
    Instant retry_at;
  };

  void run_worker(std::int64_t index);
  [[nodiscard]] bool is_available(const std::shared_ptr<Log>& log) const;
  [[nodiscard]] std::vector<std::weak_ptr<Log>> due_logs();
  bool clean(const std::shared_ptr<Log>& log);
  // Waits until `bytes` fit the rate limit. False if the pass has to end.
  bool throttle(std::uint64_t bytes, const LogState& log, const CleaningPlan& plan);
  void note_failure(const std::shared_ptr<Log>& log, const PassResult& result);
  void report_uncleanable();
  [[nodiscard]] Duration backoff() const;

  ManagerState& manager_;
  runtime::World& world_;
  CleanerSettings settings_;
  runtime::Condition changed_;  // the settings, or `is_stopping_`
  runtime::Gate workers_inside_;
  std::set<std::int64_t> workers_;
  std::set<TopicPartition> in_progress_;
  std::map<TopicPartition, Failure> failures_;
  std::optional<Random> random_;
  std::uint64_t unpaid_bytes_ = 0;  // of the rate limit
  Instant paid_at_;
  bool is_started_ = false;
  bool is_active_ = false;
  bool is_stopping_ = false;
};

// Whether the cleaner has to watch the log. Does not wait.
[[nodiscard]] bool needs_cleaner(const LogState& log);

}  // namespace squall::log
