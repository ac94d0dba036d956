// Splits the output of programs into lines, and keeps the first and the last lines of each.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/features/applications/result/applications_result.h"

namespace squall::scenarios {

class OutputLog {
 public:
  using LineObserver = std::function<void(const OutputLine&)>;

  static constexpr std::size_t line_bytes_max = 8 << 10;  // a longer line is split
  // For each program. A line counts with its overhead.
  static constexpr std::size_t first_bytes_kept = 256 << 10;
  static constexpr std::size_t last_bytes_kept = 1 << 20;

  explicit OutputLog(LineObserver observer) : observer_{std::move(observer)} {}

  // `on_line` may be empty.
  void append(const std::string& node, supervisor::OutputStream stream, std::string_view text, Instant now,
              const LineObserver& on_line);
  // Completes the lines that a process has left without a line end.
  void flush(const std::string& node, Instant now);

  [[nodiscard]] std::uint64_t line_count(const std::string& node) const;
  // One printable line, such as `its last output: "a" | "b"`. It leaves out stack frames.
  [[nodiscard]] std::string last_output(const std::string& node, Instant since) const;
  void move_into(ApplicationsResult& result, Instant now);

 private:
  struct KeptLine {
    std::uint64_t serial = 0;
    OutputLine line;
  };
  struct ProgramOutput {
    std::array<std::string, 2> partial;  // by stream
    std::array<std::uint64_t, 2> hashes{};
    std::vector<KeptLine> first;
    std::deque<KeptLine> last;
    std::size_t first_bytes = 0;
    std::size_t last_bytes = 0;
    std::uint64_t lines = 0;
  };

  void end_line(const std::string& node, supervisor::OutputStream stream, Instant now, const LineObserver& on_line);

  LineObserver observer_;
  std::map<std::string, ProgramOutput> programs_;
  std::uint64_t lines_ = 0;
};

}  // namespace squall::scenarios
