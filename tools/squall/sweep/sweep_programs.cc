#include "tools/squall/sweep/sweep_programs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "sim/targets/hosted/program_identity.h"
#include "tools/squall/host/memory_limit.h"

namespace squall::tools {

std::expected<void, std::string> prepare_server_programs(const SweepArguments& arguments, SweepSettings& settings) {
  std::set<std::string> labels;
  std::set<std::string> installations;
  for (const SweepScenario& one : settings.scenarios) {
    if (one.scenario.cluster.programs.empty()) continue;
    if (arguments.explore || settings.reach > 0) {
      return std::unexpected(
          fmt::format("{} needs the coverage probes of the simulated broker, and {} runs on server programs; remove it",
                      arguments.explore ? "--explore" : "--reach", one.scenario.name));
    }
    const scenarios::ProgramIdentity identity = scenarios::identify_programs(one.scenario);
    labels.insert(identity.label);
    installations.insert(identity.label + "-" + identity.digest);
    if (arguments.jobs == 0) settings.jobs = std::min(settings.jobs, default_jobs(one.scenario, one.seeds.first));
  }
  if (labels.empty()) return {};
  settings.server_programs = fmt::format("{}", fmt::join(labels, ", "));
  settings.server_installations = fmt::format("{}", fmt::join(installations, ","));
  settings.identity += settings.server_programs;
  settings.description += ", on " + settings.server_programs;
  return {};
}

}  // namespace squall::tools
