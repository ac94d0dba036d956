// Product events as a structured log: one logfmt line each,
//   time=2026-01-31T12:00:00.123Z level=info event=segment-rolled topic=orders partition=3
// Lines are gathered and written once per turn of the main loop. Whoever reads them may stop to (a collector that hangs, a
// terminal that is held): they are kept for a while then, and the node goes on.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "core/base/time.h"
#include "core/runtime/event_fields.h"
#include "core/runtime/linux/unique_fd.h"
#include "core/runtime/loggers.h"

namespace squall::runtime {

enum class EventLevel : std::uint8_t { debug, info, warn, off };

[[nodiscard]] std::string_view to_string(EventLevel level);
// How much an operator should care.
[[nodiscard]] EventLevel level_of(EventName name);

class EventLog {
 public:
  // Writes to `fd`, which stays the caller's. `least` is the initial level of the root logger.
  EventLog(int fd, EventLevel least);
  ~EventLog() { flush(last_patience); }
  EventLog(const EventLog&) = delete;
  EventLog& operator=(const EventLog&) = delete;

  void add(WallTime time, EventName name, EventFields fields);
  // Waits for the reader for at most `patience` at a time.
  void flush(std::chrono::milliseconds patience = {});
  [[nodiscard]] bool wants(EventName name) const;
  [[nodiscard]] Loggers& loggers() { return loggers_; }

 private:
  static constexpr std::chrono::milliseconds last_patience{1'000};

  UniqueFd terminal_;  // if `fd_` is one
  int fd_;
  Loggers loggers_;
  std::string lines_;
  std::int64_t lost_ = 0;  // since the last line that had room
};

}  // namespace squall::runtime
