// The values of `--server-log`.
#pragma once

#include <expected>
#include <map>
#include <string>
#include <string_view>

namespace squall::scenarios {

class Launcher;
struct LaunchSteps;

// The key in `HostedResult::platform`, and so in a bundle. It is absent with the default levels.
inline constexpr const char* server_log_key = "server log";

class ServerLogLevels {
 public:
  // `text` is a list such as "DEBUG,kafka.log=TRACE". The error is a whole message.
  [[nodiscard]] static std::expected<ServerLogLevels, std::string> parse(std::string_view text, bool has_apache_kafka);

  // In a canonical order; empty for the defaults.
  [[nodiscard]] std::string to_string() const;
  // Changes the server's command, and its logging settings in `directory`.
  [[nodiscard]] std::expected<LaunchSteps, std::string> apply(LaunchSteps steps, const Launcher& launcher,
                                                              const std::string& directory) const;

 private:
  std::map<std::string, std::string> levels_;  // by logger; "" is the root
};

}  // namespace squall::scenarios
