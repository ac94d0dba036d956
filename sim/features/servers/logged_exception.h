// A Java exception in a server's log.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/targets/server_log_line.h"

namespace squall::scenarios {

enum class ExceptionKind : std::uint8_t {
  routine,  // an error code of the protocol, a timeout or a lost connection
  storage,  // a failed file call, or a corrupt file
  defect,   // any other
};

// The type and message are those of the root cause.
struct LoggedException {
  std::string type;
  std::string message;
  std::vector<std::string> frames;    // innermost first; those of the wrappers follow those of the root cause
  std::vector<std::string> wrappers;  // their types
  bool is_complete = false;           // the last line so far can end a trace

  // Takes each line of a log entry, including the first.
  void add(const ServerLogLine& line);
  [[nodiscard]] bool empty() const { return type.empty(); }
  [[nodiscard]] ExceptionKind kind() const;
  // The type and the first methods outside the runtime libraries, without line numbers. It tells bugs apart.
  [[nodiscard]] std::string signature() const;
  [[nodiscard]] bool passes_through(std::string_view method, std::size_t frames_max = SIZE_MAX) const;

 private:
  void begin_cause(std::string_view text);

  std::size_t own_frames_ = 0;  // of the root cause
};

}  // namespace squall::scenarios
