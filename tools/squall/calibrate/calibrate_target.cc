#include "tools/squall/calibrate/calibrate_target.h"

#include <fmt/format.h>
#include <sched.h>

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "sim/scenario/language/limits.h"
#include "sim/scenario/language/profile_file.h"
#include "sim/serve/whole_file.h"
#include "tools/squall/calibrate/profile_fit.h"
#include "tools/squall/compare/client_grid.h"
#include "tools/squall/compare/compare_setup.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/host/library.h"
#include "tools/squall/host/output_paths.h"

namespace squall::tools {
namespace {

using RunFailures = std::map<std::string, std::string>;

// The servers inherit this process's CPU affinity.
std::int64_t usable_core_count() {
  cpu_set_t cores{};
  return ::sched_getaffinity(0, sizeof cores, &cores) == 0 ? CPU_COUNT(&cores) : 1;
}

bool is_built_in_profile(const std::string& name) { return std::ranges::count(scenarios::hardware_profile_names(), name) > 0; }

std::string base_profile_name(const CalibrateArguments& arguments, std::string_view target) {
  if (!arguments.profile.empty()) return arguments.profile;
  return target.starts_with("kafka") ? "kafka-jvm" : "squall";
}

std::expected<scenarios::ClusterSpec, std::string> base_profile_of(const std::string& name) {
  scenarios::ClusterSpec profile;
  profile.hardware = name;
  if (is_built_in_profile(name)) return profile;
  const auto text = read_input_file(name, scenarios::limits::file_bytes);
  if (!text) {
    return std::unexpected(fmt::format("--profile: there is no profile and no file \"{}\"{}", name,
                                       scenarios::suggestion(name, scenarios::hardware_profile_names())));
  }
  auto parsed = scenarios::parse_profile(*text, name);
  if (!parsed) return std::unexpected("--profile: " + parsed.error().to_string());
  return std::move(*parsed);
}

std::expected<std::set<std::int64_t>, std::string> partition_counts_of(const std::vector<std::string>& texts,
                                                                       std::string_view option) {
  std::set<std::int64_t> counts;
  for (const std::string& text : texts) {
    const auto count = scenarios::parse_quantity(text, scenarios::Unit::count);
    if (!count) return std::unexpected(fmt::format("{}: {}", option, count.error()));
    counts.insert(*count);
  }
  return counts;
}

struct MeasurementPlan {
  scenarios::TargetChoice target;
  Grid grid;
  Measurements measurements;  // without times
};

std::expected<MeasurementPlan, std::string> plan_measurements(const CalibrateArguments& arguments) {
  const auto target = scenarios::parse_target(arguments.target);
  if (!target) return std::unexpected(target.error());
  if (!target->program.empty()) {
    return std::unexpected(
        fmt::format("--target {}: computation takes no virtual time, so there are no costs to fit; use squall or kafka:PATH",
                    arguments.target));
  }
  const auto fitted = partition_counts_of(arguments.partitions, "--partitions");
  if (!fitted) return std::unexpected(fitted.error());
  const auto held_out = partition_counts_of(arguments.check_partitions, "--check-partitions");
  if (!held_out) return std::unexpected(held_out.error());
  if (fitted->size() < 2) return std::unexpected("--partitions: the fit needs two or more counts, such as 100,1k");
  for (const std::int64_t count : *held_out) {
    if (!fitted->contains(count)) continue;
    return std::unexpected(
        fmt::format("--check-partitions: {} is also in --partitions; name counts that the fit does not use", count));
  }
  CompareArguments runs;
  runs.targets = {arguments.target};
  runs.planes = arguments.planes;
  runs.faults = arguments.faults;
  runs.faults.emplace_back(fitted_fault);
  runs.partitions = arguments.partitions;
  runs.partitions.insert(runs.partitions.end(), arguments.check_partitions.begin(), arguments.check_partitions.end());
  runs.brokers = {arguments.brokers};
  runs.seeds = arguments.seeds;
  runs.timeouts = arguments.timeouts;
  runs.warm_up = arguments.warm_up;
  const std::int64_t cores = arguments.shared_cores.value_or(usable_core_count());
  if (!target->is_real()) {
    runs.profile = base_profile_name(arguments, target->label());
    runs.shared_cores = cores;
  }
  auto grid = grid_of(runs);
  if (!grid) return std::unexpected(grid.error());
  if (auto setup = set_up_comparison(runs, grid->seeds, grid->points); !setup) return std::unexpected(setup.error());
  if (auto checked = check_grid_on(*target, *grid); !checked) return std::unexpected(checked.error());
  return MeasurementPlan{.target = *target,
                         .grid = std::move(*grid),
                         .measurements = {.target = target->label(),
                                          .cores = cores,
                                          .warm_up = arguments.warm_up,
                                          .timeouts = arguments.timeouts,
                                          .held_out = {held_out->begin(), held_out->end()},
                                          .times = {}}};
}

// Saves after each run, so that an interrupted calibration keeps what it has measured.
std::expected<RunFailures, std::string> take_measurements(const CalibrateArguments& arguments, MeasurementPlan& plan) {
  bool saved = true;
  const auto save = [&](const ClientGridResult& result) {
    plan.measurements.times = result.times;
    saved = arguments.save.empty() || result.times.empty() || write_whole(arguments.save, measurements_json(plan.measurements));
  };
  const auto result = plan.target.is_real() ? measure_client_grid(plan.target, plan.grid, !arguments.json, save)
                                            : simulate_client_grid(plan.grid, arguments.jobs);
  if (!result) return std::unexpected(result.error());
  save(*result);
  if (!saved) return std::unexpected(arguments.save + " cannot be written");
  return result->failures;
}

int fit_and_report(const CalibrateArguments& arguments, const Measurements& measurements, const scenarios::ClusterSpec& base,
                   const RunFailures& failures) {
  auto fitted = fit_profile(measurements, base, arguments.jobs);
  if (!fitted) {
    const std::string cause =
        failures.empty() ? "" : fmt::format("; not measured: {}: {}", failures.begin()->first, failures.begin()->second);
    return complain(fitted.error() + cause, arguments.json, exit_failed);
  }
  fitted->report.failures = failures;
  fmt::print("{}", arguments.json ? reports::fit_json(fitted->report) : reports::fit_text(fitted->report));
  const std::string text = fmt::format("# Fitted to {} by `squall calibrate`.\n{}", printable(measurements.target),
                                       scenarios::profile_text(fitted->profile));
  if (!arguments.write.empty() && !write_whole(arguments.write, text)) {
    return complain(arguments.write + " cannot be written", false, exit_usage);
  }
  return failures.empty() ? exit_held : exit_failed;
}

}  // namespace

int calibrate_target_command(const CalibrateArguments& arguments) {
  const auto reject = [&](const std::string& what) { return complain(what, arguments.json, exit_usage); };
  const NamedPath profile{.name = "the profile", .path = is_built_in_profile(arguments.profile) ? "" : arguments.profile};
  const auto writable =
      check_output_paths({profile, {.name = "the measurements", .path = arguments.from}},
                         {{.name = "--save", .path = arguments.save}, {.name = "--write", .path = arguments.write}});
  if (!writable) return reject(writable.error());
  if (!arguments.from.empty()) {
    auto measurements = read_measurements(arguments.from);
    if (!measurements) return reject("--from: " + measurements.error());
    measurements->cores = arguments.shared_cores.value_or(measurements->cores);
    const auto base = base_profile_of(base_profile_name(arguments, measurements->target));
    return base ? fit_and_report(arguments, *measurements, *base, {}) : reject(base.error());
  }
  auto plan = plan_measurements(arguments);
  if (!plan) return reject(plan.error());
  const auto base = base_profile_of(base_profile_name(arguments, plan->target.label()));
  if (!base) return reject(base.error());
  const auto failures = take_measurements(arguments, *plan);
  return failures ? fit_and_report(arguments, plan->measurements, *base, *failures) : reject(failures.error());
}

}  // namespace squall::tools
