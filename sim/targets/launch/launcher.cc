#include "sim/targets/launch/launcher.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>

#include "core/base/uuid.h"
#include "sim/targets/launch/kafka_download.h"
#include "sim/targets/launch/kafka_launcher.h"

namespace squall::scenarios {
namespace {

std::string escaped_property_value(std::string_view value) {
  std::string text;
  for (const char one : value) {
    if (one == '\n' || one == '\r') {
      text += one == '\n' ? "\\n" : "\\r";
      continue;
    }
    if (one == '\\') text += '\\';
    text += one;
  }
  return text;
}

std::string initial_controllers_of(const NodeStart& start) {
  std::string list;
  for (const ServerPlan* voter : start.plan.first_voters()) {
    const Uuid directory{0x53'5155'414c'4c4d, static_cast<std::uint64_t>(voter->id.value())};
    list += fmt::format("{}{}@{}:{}", list.empty() ? "" : ",", voter->id.value(),
                        runtime::to_string(start.cluster.find(voter->name)->endpoint(ListenerKind::controller)),
                        directory.to_string());
  }
  return list;
}

}  // namespace

FoundLauncher find_launcher(const std::string& program) {
  static std::map<std::string, FoundLauncher> known;
  if (const auto found = known.find(program); found != known.end()) return found->second;
  const std::string path = program.contains(':') ? program.substr(program.find(':') + 1) : "";
  if (program.starts_with("kafka:")) return known[program] = find_kafka_launcher(path);
  if (program == "squall" || program.starts_with("squall:")) return known[program] = find_squall_launcher(path);
  return std::unexpected("no such program; use kafka:VERSION, kafka:PATH, squall or squall:PATH");
}

std::string absolute_program(const std::string& program, const std::string& directory) {
  const std::size_t colon = program.find(':');
  if (colon == std::string::npos || colon + 1 == program.size()) return program;
  std::string path = program.substr(colon + 1);
  // A shell does not expand a tilde after the colon.
  if (const char* home = std::getenv("HOME"); home != nullptr && path.starts_with("~/")) path.replace(0, 1, home);
  std::error_code ignored;
  const bool names_release = program.starts_with("kafka:") && is_kafka_version(path);
  if (names_release && !std::filesystem::exists(std::filesystem::path{directory} / path, ignored)) return program;
  return program.substr(0, colon + 1) + std::filesystem::absolute(std::filesystem::path{directory} / path, ignored).string();
}

std::string properties_file_text(const NodeProperties& properties) {
  std::string text;
  for (const auto& [key, value] : properties) text += fmt::format("{}={}\n", key, escaped_property_value(value));
  return text;
}

CommandLine storage_format_options(const NodeStart& start, bool has_transaction_version) {
  CommandLine options{"--cluster-id", start.cluster_id};
  if (!start.cluster.release_version.empty())
    options.insert(options.end(), {"--release-version", start.cluster.release_version});
  for (const auto& [feature, level] : start.cluster.features)
    options.insert(options.end(), {"--feature", fmt::format("{}={}", feature, level)});
  if (start.plan.transaction_version && has_transaction_version) {
    options.insert(options.end(), {"--feature", fmt::format("transaction.version={}", *start.plan.transaction_version)});
  }
  if (!start.plan.dynamic_voters || !start.node.server->is_controller) return options;
  if (start.was_wiped || std::ranges::count(start.plan.first_voters(), start.node.server) == 0) {
    options.emplace_back("--no-initial-controllers");
  } else {
    options.insert(options.end(), {"--initial-controllers", initial_controllers_of(start)});
  }
  return options;
}

}  // namespace squall::scenarios
