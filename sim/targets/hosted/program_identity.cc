#include "sim/targets/hosted/program_identity.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "core/base/crc32c.h"
#include "core/runtime/linux/installation.h"
#include "sim/scenario/plan/real_run_id.h"
#include "sim/targets/hosted/java_programs.h"
#include "sim/targets/hosted/program_set.h"

namespace squall::scenarios {
namespace {

// The jars, or the binary.
std::vector<std::string> installed_files_of(const Scenario& scenario, const ProgramSet::Entry& entry,
                                            const std::vector<JavaProgram>& java) {
  for (const JavaProgram& one : java) {
    if (one.launcher == entry.launcher.get()) return one.jars;
  }
  const std::string program = resolve_program(scenario, entry.program).value();
  if (!program.contains(':') || program.ends_with(':')) return {runtime::installed_command("squall-broker").string()};
  return {program.substr(program.find(':') + 1)};
}

std::uint32_t installed_files_digest(const std::vector<std::string>& files) {
  static std::map<std::vector<std::string>, std::uint32_t> known;
  const auto [entry, is_new] = known.try_emplace(files);
  if (!is_new) return entry->second;
  std::string block(std::size_t{1} << 20U, '\0');
  for (const std::string& path : files) {
    for (std::ifstream file{path, std::ios::binary}; file;) {
      file.read(block.data(), std::ssize(block));
      entry->second =
          crc32c(as_bytes(std::string_view{block}.substr(0, static_cast<std::size_t>(file.gcount()))), entry->second);
    }
  }
  return entry->second;
}

// From the first line like `KEY="value"` or `key : value`.
std::string keyed_line_value(const std::filesystem::path& path, std::string_view key,
                             const std::string& otherwise = "unknown") {
  std::ifstream file{path};
  for (std::string line; std::getline(file, line);) {
    std::erase(line, '"');
    const std::size_t value = line.find_first_not_of(" \t:=", key.size());
    if (line.starts_with(key) && value > key.size() && value != std::string::npos) return line.substr(value);
  }
  return otherwise;
}

std::string installed_jvm_name(const std::string& java) {
  std::error_code ignored;
  const std::filesystem::path release = std::filesystem::canonical(java, ignored).parent_path().parent_path() / "release";
  return keyed_line_value(release, "JAVA_RUNTIME_VERSION", keyed_line_value(release, "JAVA_VERSION"));
}

}  // namespace

ProgramIdentity identify_programs(const Scenario& scenario) {
  if (scenario.cluster.programs.empty()) return {};
  const auto programs = ProgramSet::find(scenario);
  if (!programs) return {};
  ProgramIdentity identity{.has_apache_kafka = programs->has_apache_kafka()};
  const std::vector<JavaProgram> java = java_programs_of(*programs);
  std::vector<std::string> installations;
  for (const ProgramSet::Entry& one : programs->entries()) {
    identity.labels.push_back(one.launcher->label());
    installations.push_back(
        fmt::format("{} {:08x}", one.launcher->label(), installed_files_digest(installed_files_of(scenario, one, java))));
  }
  identity.label = fmt::format("{}{}", fmt::join(identity.labels, "+"), hosted_label_suffix);
  // A version comes from a file name, and these would break the run id.
  std::erase_if(identity.label, [](char one) { return one == '#' || one == '@'; });
  identity.platform["server programs"] = fmt::format("{}", fmt::join(installations, " and "));
  std::string options;
  if (identity.has_apache_kafka) {
    identity.platform["JVM"] = installed_jvm_name(java.front().launcher->java_command().front());
    for (const char* name : {"KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_OPTS"}) {
      const char* const value = std::getenv(name);
      if (value == nullptr || *value == '\0') continue;
      options += fmt::format("{}={}\n", name, value);
      // A variable may hold a secret, which a longer digest would help to guess.
      identity.variables[fmt::format("${}", name)] = fmt::format("{:03x}", crc32c(as_bytes(std::string_view{value})) & 0xFFFU);
    }
  }
  for (const auto& [name, value] : identity.platform) options += value;
  identity.digest = fmt::format("{:08x}", crc32c(as_bytes(options)));
  static const std::string cpu = keyed_line_value("/proc/cpuinfo", "model name");
  identity.platform["CPU model"] = cpu;
  return identity;
}

std::string id_with_programs(const std::string& id, const Scenario& scenario) {
  return scenario.cluster.programs.empty() ? id : id_on_real_target(id, identify_programs(scenario).label);
}

std::string default_program_of(const Scenario& scenario) {
  const auto found = std::ranges::find(scenario.cluster.programs, "", &ProgramChoice::nodes);
  return found == scenario.cluster.programs.end() ? "" : found->program;
}

Scenario with_default_program(Scenario scenario, const std::string& program) {
  if (program.empty()) return scenario;
  std::erase_if(scenario.cluster.programs, [](const ProgramChoice& one) { return one.nodes.empty(); });
  scenario.cluster.programs.insert(scenario.cluster.programs.begin(), {.nodes = {}, .program = program});
  return scenario;
}

Scenario with_absolute_programs(Scenario scenario) {
  const auto resolve = [&](std::string& program) {
    if (!program.empty()) program = resolve_program(scenario, program).value_or(program);
  };
  for (ProgramChoice& one : scenario.cluster.programs) resolve(one.program);
  for (FaultSpec& one : scenario.faults) resolve(one.step.program);
  return scenario;
}

}  // namespace squall::scenarios
