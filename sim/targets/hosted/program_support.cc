#include "sim/targets/hosted/program_support.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "sim/scenario/language/program_keys.h"

namespace squall::scenarios {
namespace {

enum class Restarted : std::uint8_t { never, possibly, always };

Restarted restarted_by(const FaultSpec& step, const NodeLayout& node, const Plan& plan) {
  using enum Selector::Kind;
  if (step.kind != FaultKind::rolling_restart || !step.node) return Restarted::never;
  const auto always_if = [](bool is_target) { return is_target ? Restarted::always : Restarted::never; };
  const auto possibly_if = [](bool is_target) { return is_target ? Restarted::possibly : Restarted::never; };
  const bool is_broker = node.server != nullptr && node.server->is_broker;
  const bool is_controller = node.server != nullptr && (node.server->is_controller || plan.ensemble > 0);
  const bool has_number = node.name.ends_with("-" + std::to_string(step.node->number));
  switch (step.node->kind) {
    case broker: return always_if(is_broker && has_number);
    case controller: return always_if(is_controller && has_number);
    case zookeeper: return always_if(node.server == nullptr && has_number);
    case all_brokers: return always_if(is_broker);
    case all_controllers: return always_if(is_controller);
    case all_zookeepers: return always_if(node.server == nullptr);
    case all_servers: return Restarted::always;
    case rack: return always_if(node.server != nullptr && node.server->rack == step.node->number);
    case any_server: return Restarted::possibly;
    case any_controller:
    case active_controller:
    case standby_controller: return possibly_if(is_controller);
    default: return possibly_if(step.node->is_zookeeper() ? node.server == nullptr : is_broker);
  }
}

// Whether `second` starts after `first` in every run.
bool is_earlier_step(const FaultSpec& first, const FaultSpec& second, const Plan& plan) {
  const FaultSpec* later = &second;
  for (std::size_t depth = 0; later->trigger == TriggerKind::after_fault && depth < plan.faults.size(); ++depth) {
    if (later->after == first.name) return !first.every;
    const auto cause = std::ranges::find(plan.faults, later->after, &FaultSpec::name);
    if (cause == plan.faults.end()) return false;
    later = &*cause;
  }
  return !first.every && first.trigger == TriggerKind::at_time && later->trigger == TriggerKind::at_time &&
         first.at.greatest() + first.delay.greatest() < later->at.least() + later->delay.least();
}

// The time for which one server runs one program.
struct ProgramTenure {
  const NodeLayout& node;
  const FaultSpec* installed_by;  // null for the first program

  [[nodiscard]] bool may_start_with_settings_of(const FaultSpec& step, const Plan& plan) const {
    if (node.server == nullptr || restarted_by(step, node, plan) == Restarted::never) return false;
    if (!step.step.program.empty()) return &step == installed_by;
    if (installed_by != nullptr && is_earlier_step(step, *installed_by, plan)) return false;
    return std::ranges::none_of(plan.faults, [&](const FaultSpec& next) {
      return !next.step.program.empty() && restarted_by(next, node, plan) == Restarted::always &&
             is_earlier_step(next, step, plan) && (installed_by == nullptr || is_earlier_step(*installed_by, next, plan));
    });
  }

  [[nodiscard]] std::optional<LanguageError> find_unsupported(const Launcher& launcher, Scenario scenario,
                                                              const Plan& whole) const {
    const bool is_first = installed_by == nullptr && node.server != nullptr;
    if (!is_first) scenario.cluster.config.clear();
    if (!is_first || !node.server->is_broker) scenario.cluster.broker_config.clear();
    if (!is_first || !node.server->is_controller) scenario.cluster.controller_config.clear();
    Plan plan = whole;
    for (std::size_t index = 0; index < plan.faults.size(); ++index) {
      const FaultSpec& step = whole.faults[index];
      if (step.kind == FaultKind::rolling_restart && !may_start_with_settings_of(step, whole))
        plan.faults[index].step.config.clear();
    }
    if (node.server == nullptr || !node.server->is_broker) plan.workloads.clear();
    // An upgrade may bring a topic setting.
    if (std::ranges::any_of(plan.faults, [](const FaultSpec& step) { return !step.step.program.empty(); }) && is_first)
      std::erase_if(plan.faults, [](const FaultSpec& step) { return step.kind == FaultKind::alter_config; });
    // A workload that starts late may use a feature that the upgrade brings.
    const auto finalizes = [](const FaultSpec& step) { return !finalized_release(step).empty(); };
    if (is_first && std::ranges::any_of(plan.faults, finalizes))
      std::erase_if(plan.workloads, [](const WorkloadPlan& workload) { return workload.start > Duration{}; });
    return launcher.find_unsupported(scenario, plan);
  }
};

}  // namespace

std::optional<LanguageError> find_unsupported_by_programs(const ProgramSet& programs, const Scenario& scenario,
                                                          const Plan& plan) {
  const ClusterLayout layout = ClusterLayout::of(plan, "");
  for (const NodeLayout& node : layout.nodes) {
    if (auto wrong = ProgramTenure{node, nullptr}.find_unsupported(programs.first_launcher_of(node), scenario, plan))
      return wrong;
    for (const FaultSpec& step : plan.faults) {
      if (step.step.program.empty() || restarted_by(step, node, plan) == Restarted::never) continue;
      if (auto wrong = ProgramTenure{node, &step}.find_unsupported(programs.launcher_of(step.step.program), scenario, plan))
        return wrong;
    }
  }
  return std::nullopt;
}

}  // namespace squall::scenarios
