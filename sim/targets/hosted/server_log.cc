#include "sim/targets/hosted/server_log.h"

#include <algorithm>

#include "sim/programs/real/child_process.h"

namespace squall::scenarios {

void ServerLog::begin_process(const std::string& path) {
  if (!partial_.empty()) file_ << '\n';  // the last process was killed within a line
  partial_.clear();
  path_ = path;
  if (!file_.is_open()) file_.open(path);
  last_ = error_ = {};
  is_in_error_ = is_error_fatal_ = false;
}

void ServerLog::append(std::string_view text) {
  constexpr std::size_t line_bytes_max = std::size_t{1} << 20U;  // only the file has the rest of a line
  file_ << text;
  while (true) {
    const std::size_t end = text.find('\n');
    partial_ += text.substr(0, std::min(end, line_bytes_max - partial_.size()));
    if (end == std::string_view::npos) return;
    end_line();
    text.remove_prefix(end + 1);
  }
}

// The shutdown after a fatal error logs further errors, which only follow from it.
void ServerLog::end_line() {
  using enum ServerLogLine::Level;
  const ServerLogLine line = ServerLogLine::parse(partial_);
  if (line.level != none) is_in_error_ = line.level == error && !is_error_fatal_;
  if (is_in_error_ && line.level == none) {
    error_.add_continuation(line);
  } else if (is_in_error_) {
    error_ = FoldedLogLine{line};
    is_error_fatal_ = line.is_fatal();
  }
  if (!line.text.empty() && !line.text.starts_with('\t')) last_ = FoldedLogLine{line};
  observer_.logged(node_, line);
  partial_.clear();
}

std::string ServerLog::exit_reason(const std::string& status) {
  if (!partial_.empty()) append("\n");
  if (const std::string error = error_.text(); !error.empty())
    return status + (is_error_fatal_ ? "; it logged: " : "; its last error was: ") + error;
  const std::string last = last_.text();
  return last.empty() ? status : status + "; its last log line is: " + last;
}

std::string ServerLog::last_lines(std::size_t count) {
  file_.flush();
  return supervisor::last_lines_of(path_, count);
}

}  // namespace squall::scenarios
