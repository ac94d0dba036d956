// Log levels under Kafka's logger names (KIP-412). Each event belongs to one logger. As in Log4j, a logger without a level has
// that of its nearest ancestor. Only the logic thread uses this.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "core/runtime/event_fields.h"

namespace squall::runtime {

enum class LoggerLevel : std::uint8_t { trace, debug, info, warn, error, fatal, off };

// Log4j's spelling, such as "INFO".
[[nodiscard]] std::string_view to_string(LoggerLevel level);
// Empty for "OFF", which Kafka's API does not accept either.
[[nodiscard]] std::optional<LoggerLevel> logger_level_named(std::string_view name);

inline constexpr std::string_view root_logger = "root";

class Loggers {
 public:
  struct Logger {
    std::string_view name;
    std::optional<LoggerLevel> own;
    LoggerLevel effective = LoggerLevel::info;
  };

  explicit Loggers(LoggerLevel root = LoggerLevel::info);

  [[nodiscard]] const std::vector<Logger>& all() const { return loggers_; }
  [[nodiscard]] bool contains(std::string_view name) const;
  // The logger must exist. Without a level it inherits one, which the root cannot.
  void set(std::string_view name, std::optional<LoggerLevel> level);
  [[nodiscard]] LoggerLevel threshold_of(EventName event) const;

 private:
  std::vector<Logger> loggers_;  // Invariant: the root is first, and an ancestor precedes its descendants.
};

// A World that filters its events. The simulator does not, because its checks need them all.
class LoggersProvider {
 public:
  virtual ~LoggersProvider() = default;
  [[nodiscard]] virtual Loggers& loggers() = 0;
};

}  // namespace squall::runtime
