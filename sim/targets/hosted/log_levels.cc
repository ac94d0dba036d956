#include "sim/targets/hosted/log_levels.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <sstream>

#include "core/base/text.h"
#include "sim/targets/launch/launcher.h"
#include "sim/targets/launch/run_directory.h"

namespace squall::scenarios {

// Levels above INFO are rejected, because triggers and checks read those lines.
std::expected<ServerLogLevels, std::string> ServerLogLevels::parse(std::string_view text, bool has_apache_kafka) {
  constexpr std::size_t bytes_max = 1000;
  if (text.size() > bytes_max) return std::unexpected("--server-log: over 1000 characters; name packages instead of classes");
  const auto is_in_name = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '$' || c == '-'; };
  ServerLogLevels result;
  std::istringstream list{std::string{text}};
  for (std::string item; std::getline(list, item, ',');) {
    const auto reject = [&](std::string_view why) {
      return std::unexpected(fmt::format("--server-log \"{}\": {}", printable(item), why));
    };
    const bool is_named = item.contains('=');
    std::string logger = is_named ? item.substr(0, item.find('=')) : "root";
    std::string level = is_named ? item.substr(logger.size() + 1) : item;
    for (char& c : level) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    if (level != "INFO" && level != "DEBUG" && level != "TRACE") {
      return reject("use LEVEL or LOGGER=LEVEL, with the level INFO, DEBUG or TRACE");
    }
    if (logger.empty() || !std::ranges::all_of(logger, is_in_name)) {
      return reject("a logger is a Java package or class, such as org.apache.kafka.controller");
    }
    if (logger == "root") logger.clear();
    if (!logger.empty() && !has_apache_kafka) return reject("squall-broker starts with one level; give only the level");
    result.levels_[logger] = level;
    if (logger.empty() && level == "INFO") result.levels_.erase(logger);
  }
  return result;
}

std::string ServerLogLevels::to_string() const {
  std::string text;
  for (const auto& [logger, level] : levels_) {
    text += fmt::format("{}{}{}{}", text.empty() ? "" : ",", logger, logger.empty() ? "" : "=", level);
  }
  return text;
}

// The jars decide which logging backend reads its settings. In a properties file, the last value of a key wins.
std::expected<LaunchSteps, std::string> ServerLogLevels::apply(LaunchSteps steps, const Launcher& launcher,
                                                               const std::string& directory) const {
  if (!launcher.is_apache_kafka()) {
    if (levels_.contains("")) steps.server.emplace_back("--events=debug");
    return steps;
  }
  std::map<std::string, std::string> added;  // by file
  int number = 0;
  for (const auto& [logger, level] : levels_) {
    const bool is_root = logger.empty();
    steps.server.insert(steps.server.begin() + 1,
                        fmt::format("-Dorg.slf4j.simpleLogger.{}={}", is_root ? "defaultLogLevel" : "log." + logger, level));
    added["log4j.properties"] +=
        is_root ? fmt::format("log4j.rootLogger={}, console\n", level) : fmt::format("log4j.logger.{}={}\n", logger, level);
    added["log4j2.properties"] += is_root
                                      ? fmt::format("rootLogger.level={}\n", level)
                                      : fmt::format("logger.l{0}.name={1}\nlogger.l{0}.level={2}\n", ++number, logger, level);
  }
  for (const LaunchFile& file : steps.files) {
    if (!added.contains(file.path)) continue;
    const auto written = write_node_file(directory + "/" + file.path, file.text + added[file.path]);
    if (!written) return std::unexpected(written.error());
  }
  return steps;
}

}  // namespace squall::scenarios
