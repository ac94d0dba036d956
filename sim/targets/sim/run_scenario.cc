#include "sim/targets/sim/run_scenario.h"

#include <memory>

#include "core/client/frame_buffers.h"
#include "sim/features/applications/programs/start_date.h"
#include "sim/features/applications/programs/time_choice.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/runner/component_scenario.h"
#include "sim/runner/scale/estimate.h"
#include "sim/runner/scale/real_units.h"
#include "sim/runner/scale/scale_down.h"
#include "sim/scenario/plan/freeze.h"
#include "sim/targets/sim/simulator_target.h"

namespace squall::scenarios {
namespace {

// In an exact run, `real` and `simulated` are equal.
std::expected<RunResult, LanguageError> simulate(const Scenario& real, const Scenario& simulated, const RunOptions& options,
                                                 std::optional<WallTime> wall_start = std::nullopt) {
  client::raise_idle_frame_limits();
  auto target = std::make_unique<SimulatorTarget>(options, wall_start ? wall_start : start_date(real));
  ScaleHooks hooks;
  hooks.set_timed = [&target](bool is_timed) { target->set_data_timed(is_timed); };
  if (simulated.run.scale > 1) {
    hooks.to_real_units = [&](RunResult& result) { convert_to_real_units(result, real, simulated); };
  }
  auto result = run_on_target(simulated, *target, options, hooks);
  if (options.ends_process) (void)target.release();  // its processes still refer to it
  return result;
}

std::expected<RunResult, LanguageError> simulate_with_applications(Scenario scenario, const RunOptions& options) {
  if (options.on_reached || !options.branches.empty()) {
    return std::unexpected(LanguageError{scenario.file, scenario.applications.front().place, "application",
                                         "a run with applications cannot branch; sweep more seeds, without --explore"});
  }
  const TimeChoice choice = choose_time(scenario);
  scenario.run.time = choice.time;
  auto result = simulate(scenario, scenario, options, choice.wall_start);
  if (result && !choice.fallback_reason.empty()) {
    const auto applications = std::make_shared<ApplicationsResult>(*result->applications);
    applications->fallback_reason = choice.fallback_reason;
    result->applications = applications;
  }
  return result;
}

}  // namespace

std::expected<RunResult, LanguageError> run_scenario(const Scenario& scenario, const RunOptions& options) {
  if (scenario.component) return run_component(scenario, options);
  if (!scenario.applications.empty()) return simulate_with_applications(scenario, options);
  if (scenario.run.scale == 1) return simulate(scenario, scenario, options);
  const Scenario real = freeze(scenario, options.seed);
  const std::int64_t factor = scale_factor_of(real);
  if (auto error = find_unscalable(real, factor)) return std::unexpected(std::move(*error));
  return simulate(real, scale_down(real, factor), options);
}

}  // namespace squall::scenarios
