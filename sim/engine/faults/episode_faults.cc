#include "sim/engine/faults/episode_faults.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/assert.h"
#include "sim/scenario/language/fault_episodes.h"

namespace squall::scenarios {

std::int64_t episode_after(const Plan& plan, std::int64_t number) {
  if (number == 0) return 1;
  std::int64_t next = 0;
  for (const FaultSpec& fault : plan.faults) {
    if (const std::int64_t own = episode_of(fault); own > number && (next == 0 || own < next)) next = own;
  }
  return next;
}

std::string episode_start_text(std::int64_t number) { return fmt::format("episode {} starts", number); }

EpisodeFaults::EpisodeFaults(ClusterRun& run, Duration trigger_limit) : run_{run}, trigger_limit_{trigger_limit} {
  if (!has_episodes(cluster_.plan.faults)) return;
  run.faults.on_fire([this](const Firing& firing) {
    if (episode_of(cluster_.plan.faults[firing.fault]) == 0) return;
    injected_at_ = cluster_.now();
    last_injected_ = number_;
  });
}

void EpisodeFaults::start(std::int64_t number) {
  number_ = number;
  injected_at_ = cluster_.now();
  cluster_.timeline.add(cluster_.now(), EntryKind::phase, episode_start_text(number));
  for (const FaultSpec& fault : cluster_.plan.faults) {
    if (episode_of(fault) != number) continue;
    const bool is_armed = fault.at_launch || run_.faults.add(fault).has_value();
    SQUALL_ASSERT(is_armed, "the plan has the faults of all episodes");
  }
}

bool EpisodeFaults::awaits(const FaultStatus& status) const {
  const FaultSpec& fault = *status.spec;
  if (episode_of(fault) != number_) return false;
  // A trigger, or the request for which a fault waits, may never come.
  const bool may_never_end = status.state == FaultStatus::State::scheduled
                                 ? fault.trigger != TriggerKind::at_time
                                 : status.state == FaultStatus::State::active && status.until == end_of_time;
  const Duration waited = cluster_.now() - std::max(injected_at_, cluster_.begun + fault.since);
  return !may_never_end || waited - trigger_limit_ < Duration{fault.delay.greatest()};
}

void EpisodeFaults::leave_out(std::int64_t number, std::string_view reason) {
  const std::string text = fmt::format("episode {} never started, because {}", number, reason);
  cluster_.timeline.add(cluster_.now(), EntryKind::phase, text);
  if (cluster_.scenario.expect.faults_min != 0) run_.hooks.add_unmet_requirement(text);
}

}  // namespace squall::scenarios
