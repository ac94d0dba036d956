#include "harness/targets/sim/run_scenario.h"

#include <memory>

#include "harness/targets/sim/simulator_target.h"

namespace squall::scenarios {

std::expected<RunResult, LanguageError> run_scenario(const Scenario& scenario, const RunOptions& options) {
  auto target = std::make_unique<SimulatorTarget>(options);
  auto result = run_on_target(scenario, *target, options);
  if (options.ends_process) (void)target.release();  // its processes still refer to it
  return result;
}

}  // namespace squall::scenarios
