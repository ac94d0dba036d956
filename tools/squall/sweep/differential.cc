#include "tools/squall/sweep/differential.h"

#include <fmt/format.h>

#include <cstdio>
#include <fstream>
#include <iterator>
#include <utility>

#include "core/base/random.h"
#include "core/base/text.h"
#include "reports/database/reader.h"
#include "sim/engine/capabilities.h"
#include "sim/targets/hosted/class_archive.h"
#include "sim/targets/hosted/program_identity.h"
#include "sim/targets/process/target_choice.h"
#include "sim/targets/sim/error_census.h"
#include "tools/squall/sweep/sweep_results.h"
#include "tools/squall/sweep/tagged_line.h"

namespace squall::tools {
namespace {

constexpr std::string_view error_codes_tag = "error codes ";
constexpr std::string_view baseline_tag = "baseline ";
constexpr std::uint64_t baseline_seed_limit = 1'000'000;

Json parsed_or_null(std::string_view text) { return Json::parse(text, {.replace_invalid_utf8 = true}).value_or(Json{}); }

int run_counting_errors(const RunArguments& run) {
  // The run that creates a class archive must not be the one that is counted. `run_command` reports any error.
  if (const auto programs = scenarios::ProgramSet::find(scenarios::parse_target(run.target)->applied_to(*run.loaded))) {
    static_cast<void>(scenarios::java_programs_with_archives(*programs));
  }
  scenarios::ErrorCensus census;
  const int code = run_command(run);
  fmt::print("{}{}\n", error_codes_tag, census.to_json().dump());
  return code;
}

// Such a scenario names other files relative to its own.
bool needs_own_file(const scenarios::Scenario& scenario) {
  return !scenario.properties_file.empty() || !scenario.client_files.empty() || scenario.cluster.hardware.ends_with(".toml");
}

std::string baseline_identity(const std::string& against) {
  return against + scenarios::identify_programs(scenarios::parse_target(against)->applied_to({})).digest;
}

}  // namespace

std::expected<void, std::string> check_baseline(const SweepArguments& arguments, const std::vector<SweepScenario>& scenarios) {
  if (arguments.against.empty()) return {};
  const auto target = scenarios::parse_target(arguments.target);
  if (!target) return std::unexpected(target.error());
  if (target->program.empty()) return std::unexpected("--against needs --target squall-sim or --target kafka-sim:PATH");
  const auto baseline = scenarios::parse_target(arguments.against);
  if (!baseline) return std::unexpected("--against" + baseline.error().substr(baseline.error().find(' ')));
  if (baseline->is_real()) return std::unexpected("--against needs virtual time; use simulator, squall-sim or kafka-sim:PATH");
  for (const SweepScenario& one : scenarios) {
    const scenarios::Scenario& scenario = one.scenario;
    if (!scenario.cluster.programs.empty() || !scenario.applications.empty()) {
      return std::unexpected(
          fmt::format("--against cannot compare {}, which names server programs or applications; remove them", scenario.name));
    }
    if (!arguments.vary.empty() && needs_own_file(scenario)) {
      return std::unexpected(
          fmt::format("--against cannot compare variants of {}, which names other files; remove --vary", scenario.name));
    }
    if (auto key = scenarios::find_server_program_key(scenario); key && baseline->program.empty()) {
      key->message = "needs server programs; remove it, or use --against squall-sim or kafka-sim:PATH";
      return std::unexpected("--against: " + key->to_string());
    }
    if (const auto possible = check_target(*baseline, scenario, one.seeds.first); !possible)
      return std::unexpected("--against: " + possible.error().to_string());
  }
  return {};
}

std::string last_report_of(const EndedRun& ended, const std::string& id) {
  if (ended.death.empty() && !ended.output.empty()) return ended.output;
  return death_report(ended.death.empty() ? std::string{silent} : ended.death, id);
}

Differential::Differential(const SweepArguments& arguments)
    : arguments_{arguments},
      differences_{scenarios::parse_target(arguments.target)->label(), scenarios::parse_target(arguments.against)->label()} {}

Json Differential::take_outcome(EndedRun& ended, const scenarios::Scenario& scenario, const RunFolder& folder,
                                const std::string& target) const {
  const Json errors = take_tagged_line(ended.output, error_codes_tag);
  const std::string file = needs_own_file(scenario) ? scenario.file : folder.path_of("scenario.toml");
  const std::string command = fmt::format("{} run {} --seed {} --target {}", shell_quoted(arguments_.command),
                                          shell_quoted(file), ended.job.seed, shell_quoted(target));
  return reports::compared_outcome(parsed_or_null(last_report_of(ended, "")), errors, command);
}

// The baseline comes first and has processes of its own, because a failed assertion ends a process.
int Differential::run_both_sides(const RunArguments& run, const RunFolder& folder) const {
  scenarios::Scenario plain = *run.loaded;
  plain.cluster.programs.clear();
  Json outcomes = Json::array();
  {
    ChildRuns child{arguments_.against == "simulator" ? run_limit : hosted_run_limit, 1, [&](const ChildJob& job) {
                      RunArguments baseline;
                      baseline.loaded = &plain;
                      baseline.seed = job.seed;
                      baseline.target = arguments_.against;
                      baseline.json = true;
                      return run_counting_errors(baseline);
                    }};
    // The test needs independent runs, so two seeds of a scenario do not share those of the baseline.
    Random seeds = Random{*run.seed}.fork("baseline");
    for (std::uint64_t nth = 0; nth < arguments_.against_seeds; ++nth) {
      if (!child.start({.seed = nth == 0 ? *run.seed : seeds.below(baseline_seed_limit)})) break;
      while (child.running() > 0) {
        for (EndedRun& ended : child.wait(std::chrono::seconds{1}))
          outcomes.push_back(take_outcome(ended, plain, folder, arguments_.against));
      }
    }
  }
  fmt::print("{}{}\n", baseline_tag, outcomes.dump());
  std::fflush(stdout);
  return run_counting_errors(run);
}

std::expected<void, std::string> Differential::take(const scenarios::Scenario& scenario, const RunFolder& folder,
                                                    EndedRun& ended) {
  const Json baseline = take_tagged_line(ended.output, baseline_tag);
  Json outcomes = Json::array();
  outcomes.push_back(take_outcome(ended, scenario, folder, arguments_.target));
  for (const JsonView one : baseline.elements()) outcomes.push_back(one);
  differences_.add(outcomes.elements());
  if (auto written = folder.write("scenario.toml", scenario.text); !written) return written;
  return folder.write(
      "outcomes.json",
      Json::object({{"against", baseline_identity(arguments_.against)}, {"outcomes", std::move(outcomes)}}).dump());
}

void Differential::take_known(const RunFolder& folder) {
  std::ifstream file{folder.path_of("outcomes.json")};
  const Json stored = parsed_or_null(std::string{std::istreambuf_iterator<char>{file}, {}});
  const bool has_same_baseline = reports::text_of(stored, "against") == baseline_identity(arguments_.against);
  differences_.add(has_same_baseline ? stored["outcomes"].elements() : std::vector<JsonView>{});
}

}  // namespace squall::tools
