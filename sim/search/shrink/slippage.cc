#include "sim/search/shrink/slippage.h"

#include <algorithm>
#include <utility>

namespace squall::scenarios {
namespace {

constexpr Duration ample_recovery_time = std::chrono::minutes{2};

// The run is the same up to the first of the old time limits.
Scenario with_time_to_recover(Scenario scenario) {
  const auto extend = [](std::optional<Value>& bound) {
    bound = Value::fixed(std::max(ample_recovery_time.count(), bound ? bound->least() : 0), Unit::duration);
  };
  scenario.run.heal = std::max(ample_recovery_time, scenario.run.heal);
  extend(scenario.expect.full_isr_after_heal);
  if (scenario.expect.groups_settle_after_heal) extend(scenario.expect.groups_settle_after_heal);
  if (scenario.expect.migrated_after_heal) extend(scenario.expect.migrated_after_heal);
  return scenario;
}

std::optional<Failure> run_to_its_end(Scenario scenario, const Failure& wanted, Trials& trials) {
  return trials.run({{std::move(scenario), wanted.seed, std::nullopt}}, wanted, Trials::Wanted::all).front();
}

}  // namespace

Recovery classify_recovery(const Scenario& scenario, const Failure& failure, Trials& trials) {
  if (failure.under_way < scenario.run.duration) return Recovery::irrelevant;
  if (failure.under_way - scenario.run.duration >= ample_recovery_time) return Recovery::stuck;
  const std::optional<Failure> patient = run_to_its_end(with_time_to_recover(scenario), failure, trials);
  if (!patient) return Recovery::slow;
  return patient->at == failure.at ? Recovery::irrelevant : Recovery::stuck;
}

bool fails_without_its_faults(const Scenario& scenario, const Failure& failure, Trials& trials) {
  if (scenario.faults.empty()) return false;
  Scenario without_faults = scenario;
  without_faults.faults.clear();
  return run_to_its_end(std::move(without_faults), failure, trials).has_value();
}

}  // namespace squall::scenarios
