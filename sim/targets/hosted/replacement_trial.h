// Detects a new program that cannot run on a server, so that the run fails without restarting it until the time limit.
#pragma once

#include <chrono>
#include <cstdint>

#include "core/base/time.h"
#include "sim/world/ledger.h"

namespace squall::scenarios {

class ReplacementTrial {
 public:
  // In ZooKeeper mode, a killed broker cannot start until its old session has expired.
  explicit ReplacementTrial(bool kills_fail_starts) : kills_fail_starts_{kills_fail_starts} {}

  void process_started(Instant now, const sim::Ledger& faults, bool is_replaced) {
    const bool was_killed = is_running_;
    if (is_replaced) failures_ = 0;
    is_open_ = (is_replaced || (is_open_ && now - started_ < start_time)) && !(was_killed && kills_fail_starts_);
    is_running_ = true;
    started_ = now;
    effects_ = effects_of(faults);
  }

  // Returns whether the replacement has failed. An exit counts if no fault had an effect while the process ran.
  [[nodiscard]] bool process_exited(Instant now, const sim::Ledger& faults, bool is_failure) {
    is_running_ = false;
    return is_open_ && is_failure && now - started_ < start_time && effects_of(faults) == effects_ && ++failures_ >= attempts;
  }

 private:
  static constexpr int attempts = 2;
  // A process that has run for longer may have timed out on another server. The liveness checks judge that.
  static constexpr Duration start_time = std::chrono::seconds{5};

  static std::uint64_t effects_of(const sim::Ledger& faults) {
    std::uint64_t effects = 0;
    for (const sim::FaultEntry& fault : faults.entries()) effects += fault.effects;
    return effects;
  }

  bool kills_fail_starts_;
  bool is_open_ = false;
  bool is_running_ = false;
  int failures_ = 0;
  Instant started_{};
  std::uint64_t effects_ = 0;
};

}  // namespace squall::scenarios
