// The output of one server, through all its starts: its file `server.log`, and its lines for the harness.
#pragma once

#include <cstddef>
#include <fstream>
#include <string>
#include <string_view>

#include "sim/targets/server_log_line.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {

class ServerLog {
 public:
  ServerLog(ServerProgramObserver& observer, NodeIndex node) : observer_{observer}, node_{node} {}

  // Call it at each start, once the directory of `path` exists.
  void begin_process(const std::string& path);
  void append(std::string_view text);
  // Adds the error that the process has logged, or else its last line, to `status`.
  [[nodiscard]] std::string exit_reason(const std::string& status);
  [[nodiscard]] std::string last_lines(std::size_t count);

 private:
  void end_line();

  ServerProgramObserver& observer_;
  NodeIndex node_;
  std::string path_;
  std::ofstream file_;
  std::string partial_;
  // These describe the current process.
  FoldedLogLine last_;
  FoldedLogLine error_;
  bool is_in_error_ = false;  // a line without a level continues `error_`
  bool is_error_fatal_ = false;
};

}  // namespace squall::scenarios
