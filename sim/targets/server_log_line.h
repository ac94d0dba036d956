// One line of the log of Apache Kafka, ZooKeeper or `squall-broker`, in the formats that the launchers configure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace squall::scenarios {

struct ServerLogLine {
  // `none` is for a line that continues an earlier one, or that no logger wrote.
  enum class Level : std::uint8_t { none, debug, info, warning, error };

  // The result refers to `line`.
  [[nodiscard]] static ServerLogLine parse(std::string_view line);
  // Whether it is the first line of a Java exception, or of its cause.
  [[nodiscard]] bool names_exception() const;
  // Whether it says that an uncaught exception has ended a thread.
  [[nodiscard]] bool reports_dead_thread() const;
  // Whether it announces that the process exits.
  [[nodiscard]] bool is_fatal() const;
  // A hash of the logger and the first words, which is the same for most lines of one log statement.
  [[nodiscard]] std::uint32_t statement() const;

  std::string_view whole;
  std::string_view text;  // without the timestamp
  Level level = Level::none;
};

// A log line and its stack trace, as one line of bounded length: the message, the exception and its root cause.
class FoldedLogLine {
 public:
  FoldedLogLine() = default;
  explicit FoldedLogLine(const ServerLogLine& first);

  void add_continuation(const ServerLogLine& line);
  [[nodiscard]] std::string text() const;

 private:
  std::string message_;
  std::string exception_;
  std::string cause_;
  std::string frame_;  // where the root cause was thrown
};

}  // namespace squall::scenarios
