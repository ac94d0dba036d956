#include "sim/engine/hooks.h"

#include <algorithm>

#include "core/base/assert.h"

namespace squall::scenarios {

void Hooks::on(RunStage stage, std::function<void()> hook, Turn turn) {
  stages_[stage][std::to_underlying(turn)].push_back(std::move(hook));
}

void Hooks::on_set_up(SetUpTask task, Turn turn) { set_up_[std::to_underlying(turn)].push_back(std::move(task)); }

void Hooks::on_event(std::function<void(const runtime::ProductEvent&)> hook, Turn turn) {
  const auto later = std::ranges::find_if(traffic_events_, [turn](const auto& one) { return one.first > turn; });
  traffic_events_.emplace(later, turn, hook);
  on_rare_event(std::move(hook), turn);
}

void Hooks::on_rare_event(std::function<void(const runtime::ProductEvent&)> hook, Turn turn) {
  events_[std::to_underlying(turn)].push_back(std::move(hook));
}

void Hooks::on_sample(std::function<void()> hook, Turn turn) { samples_[std::to_underlying(turn)].push_back(std::move(hook)); }

void Hooks::add_workload(std::function<bool(const WorkloadPlan&)> selects, ClientMain main) {
  workloads_.emplace_back(std::move(selects), std::move(main));
}

void Hooks::add_disturbance(std::function<bool()> is_active) { disturbances_.push_back(std::move(is_active)); }

void Hooks::run(RunStage stage) const {
  if (!stages_.contains(stage)) return;
  for (const auto& turn : stages_.at(stage)) {
    for (const auto& hook : turn) {
      if (!is_stopped_() && !error_) hook();
    }
  }
}

bool Hooks::set_up(runtime::World& world, Instant deadline, std::string& why) const {
  const auto succeeds = [&](const SetUpTask& task) { return task(world, deadline, why); };
  return std::ranges::all_of(set_up_, [&](const auto& turn) { return std::ranges::all_of(turn, succeeds); });
}

void Hooks::event(const runtime::ProductEvent& event, Turn turn) const {
  for (const auto& hook : events_[std::to_underlying(turn)]) hook(event);
}

void Hooks::sample(Turn turn) const {
  for (const auto& hook : samples_[std::to_underlying(turn)]) hook();
}

const Hooks::ClientMain& Hooks::main_of(const WorkloadPlan& workload) const {
  const auto found = std::ranges::find_if(workloads_, [&](const auto& one) { return one.first(workload); });
  SQUALL_ASSERT(found != workloads_.end(), "a feature runs each kind of workload");
  return found->second;
}

bool Hooks::is_disturbed() const {
  return std::ranges::any_of(disturbances_, [](const auto& is_active) { return is_active(); });
}

}  // namespace squall::scenarios
