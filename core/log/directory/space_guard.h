// Stops appends to tiered logs before they fill a directory. Their space is freed only after an upload is recorded in
// __remote_log_metadata, and that needs a running broker with room on its disk.
//
// Producers stop at twice the size of the directory's reserve, and replication at its size. So a follower can still take what
// its leader has accepted, and the transaction markers that let it be uploaded.
#pragma once

#include <cstdint>
#include <utility>

#include "core/base/time.h"

namespace squall::log {

class LogDir;

class SpaceGuard {
 public:
  // 0, the default, admits everything.
  void set_reserve(std::uint64_t bytes) { reserve_ = bytes; }

  // Whether `bytes` may be appended to a tiered log in `dir`. May wait, when it reads the free space.
  [[nodiscard]] bool admit(LogDir& dir, std::uint64_t bytes, bool is_from_producer);
  // Whether an append was rejected since the last call.
  [[nodiscard]] bool take_rejection() { return std::exchange(has_rejected_, false); }

 private:
  std::uint64_t reserve_ = 0;
  std::uint64_t usable_ = 0;    // at the last reading
  std::uint64_t admitted_ = 0;  // since then
  Instant next_reading_{};      // while appends are rejected
  Instant next_report_{};
  bool has_rejected_ = false;
};

}  // namespace squall::log
