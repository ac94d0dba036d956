#include "sim/targets/hosted/program_set.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "core/base/assert.h"
#include "sim/engine/metadata_levels.h"
#include "sim/features/applications/programs/hosted_program.h"
#include "sim/features/applications/programs/time_choice.h"
#include "sim/scenario/language/program_keys.h"
#include "sim/scenario/plan/program_settings.h"

namespace squall::scenarios {
namespace {

struct PossibleServer {
  std::string name;
  std::string_view role;  // as in `ProgramChoice`
  bool is_added = false;
};

// The servers of the largest cluster that a seed can sample.
std::vector<PossibleServer> possible_servers(const Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  std::vector<PossibleServer> servers;
  const auto add = [&](std::string_view noun, std::string_view role, std::int64_t count, std::int64_t added) {
    for (std::int64_t number = 1; number <= count + added; ++number)
      servers.push_back({fmt::format("{}-{}", noun, number), role, number > count});
  };
  const auto most = [](const std::optional<Value>& sampled, std::int64_t fixed) {
    return sampled ? sampled->greatest() : fixed;
  };
  add("broker", "brokers", most(cluster.drawn_brokers, cluster.brokers),
      count_own_faults(scenario.faults, FaultKind::add_broker));
  if (cluster.dedicated_controllers())
    add("controller", "controllers", most(cluster.drawn_controllers, cluster.controllers), 0);
  add("zookeeper", "zookeeper", most(cluster.drawn_ensemble, cluster.ensemble), 0);
  return servers;
}

// A release that is newer than this build can run all levels that this build knows.
std::int16_t newest_metadata_version(const Launcher& launcher) {
  const std::string release = launcher.newest_release();
  return metadata_level_of(release).value_or(release < "4" ? 0 : INT16_MAX);
}

constexpr std::string_view unknown_kafka_release =
    R"(no such Kafka release; use "3.3" to "4.4" without a patch number, or a name such as "4.0-IV1")";

}  // namespace

std::expected<std::string, std::string> resolve_program(const Scenario& scenario, const std::string& program) {
  std::optional<std::string> unset;
  const std::string expanded = substitute_variables(program, [&](const std::string& name) -> std::optional<std::string> {
    if (const char* value = std::getenv(name.c_str()); value != nullptr && *value != '\0') return value;
    unset = name;
    return std::nullopt;
  });
  if (unset) return std::unexpected(fmt::format("the environment variable {} is not set; set it, or write the path", *unset));
  return absolute_program(expanded, path_in_scenario(scenario, ""));
}

std::expected<ProgramSet, LanguageError> ProgramSet::find(const Scenario& scenario) {
  ProgramSet set;
  set.choices_ = scenario.cluster.programs;
  if (auto wrong = set.find_server_without_program(scenario)) return std::unexpected(*std::move(wrong));
  for (const ProgramChoice& choice : set.choices_) {
    const std::string key = choice.nodes.empty() ? "cluster.program" : "cluster.programs." + choice.nodes;
    if (auto wrong = set.add(scenario, choice.program, choice.place, key)) return std::unexpected(*std::move(wrong));
  }
  if (auto wrong = set.choose_release(scenario)) return std::unexpected(*std::move(wrong));
  for (const FaultSpec& fault : scenario.faults) {
    const auto place = [&](std::string_view key) { return find_place(fault.step.places, key, fault.place); };
    const std::string table = fmt::format("fault \"{}\".", fault.name);
    if (const std::string release = finalized_release(fault); !release.empty() && !metadata_level_of(release))
      return std::unexpected(
          LanguageError{scenario.file, place("finalize"), table + "finalize", std::string{unknown_kafka_release}});
    if (fault.step.program.empty()) continue;
    if (auto wrong = set.add(scenario, fault.step.program, place("program"), table + "program"))
      return std::unexpected(*std::move(wrong));
  }
  return set;
}

std::optional<LanguageError> ProgramSet::add(const Scenario& scenario, const std::string& program, Place place,
                                             std::string key) {
  if (std::ranges::count(entries_, program, &Entry::program) > 0) return std::nullopt;
  const auto resolved = resolve_program(scenario, program);
  FoundLauncher launcher = resolved ? find_launcher(*resolved) : std::unexpected(resolved.error());
  if (!launcher) return LanguageError{scenario.file, place, std::move(key), launcher.error()};
  entries_.push_back({program, *std::move(launcher)});
  return std::nullopt;
}

const ProgramChoice* ProgramSet::find_choice(std::string_view name, std::string_view role) const {
  return find_program_choice(choices_, name, role);
}

std::optional<LanguageError> ProgramSet::find_server_without_program(const Scenario& scenario) const {
  for (const PossibleServer& server : possible_servers(scenario)) {
    if (find_choice(server.name, server.role) != nullptr) continue;
    return LanguageError{scenario.file, choices_.empty() ? Place{} : choices_.front().place, "cluster.programs",
                         server.name + " has no program; set `program` in [cluster] for all servers that are not named here"};
  }
  return std::nullopt;
}

std::optional<LanguageError> ProgramSet::choose_release(const Scenario& scenario) {
  std::vector<const Launcher*> first;
  for (const PossibleServer& server : possible_servers(scenario)) {
    if (server.role != "zookeeper" && !server.is_added)
      first.push_back(&launcher_of(find_choice(server.name, server.role)->program));
  }
  if (first.empty()) return std::nullopt;
  const auto [oldest, newest] =
      std::ranges::minmax(first, {}, [](const Launcher* one) { return newest_metadata_version(*one); });
  release_version_ = scenario.cluster.release_version;
  if (release_version_.empty()) {
    if (oldest->newest_release() != newest->newest_release()) release_version_ = oldest->newest_release();
    return std::nullopt;
  }
  const auto level = metadata_level_of(release_version_);
  if (level && level < metadata_level_of("3.3-IV3") && newest->newest_release() >= "4") {
    return LanguageError{
        scenario.file, scenario.cluster.release_version_place, "cluster.release_version",
        fmt::format(R"({} cannot run this level; use "3.3-IV3" or later, or start with Kafka 3.x)", newest->label())};
  }
  // With this setting, Kafka also formats the levels of its next release.
  const bool has_unstable_levels = std::ranges::any_of(scenario.cluster.config, [](const auto& one) {
    return one.first == "unstable.feature.versions.enable" && one.second.to_string() == "true";
  });
  if (level && (*level <= newest_metadata_version(*oldest) || has_unstable_levels)) return std::nullopt;
  return LanguageError{scenario.file, scenario.cluster.release_version_place, "cluster.release_version",
                       level ? fmt::format("{} cannot run these feature levels; use \"{}\" or an earlier release",
                                           oldest->label(), oldest->newest_release())
                             : std::string{unknown_kafka_release}};
}

const Launcher& ProgramSet::launcher_of(const std::string& program) const {
  const auto found = std::ranges::find(entries_, program, &Entry::program);
  SQUALL_ASSERT(found != entries_.end(), "the scenario names each program");
  return *found->launcher;
}

const Launcher& ProgramSet::first_launcher_of(const NodeLayout& node) const {
  std::string_view role = "zookeeper";
  if (node.server != nullptr) role = node.server->is_broker ? "brokers" : "controllers";
  const ProgramChoice* found = find_choice(node.name, role);
  SQUALL_ASSERT(found != nullptr, "`find` has checked that each server has a program");
  return launcher_of(found->program);
}

bool ProgramSet::has_apache_kafka() const {
  return std::ranges::any_of(entries_, [](const Entry& one) { return one.launcher->is_apache_kafka(); });
}

}  // namespace squall::scenarios
