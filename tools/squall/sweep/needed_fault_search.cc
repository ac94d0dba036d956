#include "tools/squall/sweep/needed_fault_search.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/plural.h"
#include "sim/scenario/language/print.h"
#include "sim/search/shrink/few_runs.h"
#include "tools/squall/commands/program_runs.h"
#include "tools/squall/commands/trials.h"
#include "tools/squall/host/cpu_time.h"
#include "tools/squall/host/status_line.h"
#include "tools/squall/sweep/known_kafka_bugs.h"

namespace squall::tools {
namespace {

// These are the usual and the maximum CPU time for one kind of failure.
constexpr std::chrono::minutes usual_reduction_cost{6};
constexpr std::chrono::minutes reduction_cost_max{15};
// A trial is wasted if an earlier one fails.
constexpr std::size_t parallel_trials_max = 2;

}  // namespace

void NeededFaultSearch::add(const std::string& id, const RunFolder& folder, scenarios::Shrunk failing,
                            std::string_view known_bug) {
  if (const std::string_view trigger = trigger_of_kafka_bug(known_bug); !trigger.empty()) {
    of_known_bugs_[id] = {.basis = reports::FailureNeeds::Basis::known_bug, .trigger = trigger};
    return;
  }
  const auto same =
      std::ranges::find_if(kinds_, [&](const Kind& one) { return same_failure(one.failing.failure, failing.failure); });
  Kind added{id, std::move(failing), folder};
  if (same == kinds_.end()) return kinds_.push_back(std::move(added));
  if (added.failing.failure.firings.size() < same->failing.failure.firings.size()) {
    added.other_ids = std::move(same->other_ids);
    std::swap(added, *same);
  }
  same->other_ids.push_back(added.id);
}

NeededFaultSearch::Seconds NeededFaultSearch::reserve(Seconds budget, std::size_t cores) const {
  if (!settings_.measures_needed_faults) return {};
  return std::min(budget / 4, Seconds{usual_reduction_cost} * static_cast<double>(kinds_.size()) /
                                  static_cast<double>(std::min(cores, parallel_trials_max)));
}

std::map<std::string, reports::FailureNeeds> NeededFaultSearch::run(Seconds wall_time, Seconds cpu_time,
                                                                    const volatile std::sig_atomic_t& stop) {
  using reports::FailureNeeds;
  const auto begun = std::chrono::steady_clock::now();
  std::map<std::string, FailureNeeds> needs = of_known_bugs_;
  for (std::size_t left = kinds_.size(); const Kind& kind : kinds_) {
    const auto shares = static_cast<double>(left--);
    const Seconds wall = (wall_time - (std::chrono::steady_clock::now() - begun)) / shares;
    const Seconds cpu = std::min<Seconds>((cpu_time - cpu_time_used_) / shares, reduction_cost_max);
    const bool has_time = settings_.measures_needed_faults && stop == 0 && std::min(wall, cpu) > Seconds{};
    FailureNeeds found = needs[kind.id] = has_time ? measure(kind, wall, cpu, stop) : FailureNeeds{};
    if (found.basis != FailureNeeds::Basis::unknown) found.basis = FailureNeeds::Basis::similar_run;
    found.scenario_file.clear();
    for (const std::string& id : kind.other_ids) needs[id] = found;
  }
  return needs;
}

reports::FailureNeeds NeededFaultSearch::measure(const Kind& kind, Seconds wall_time, Seconds cpu_time,
                                                 const volatile std::sig_atomic_t& stop) {
  const scenarios::Failure& failure = kind.failing.failure;
  ProcessTrials trials{wall_time, std::min(settings_.jobs, parallel_trials_max)};
  volatile std::sig_atomic_t is_over = 0;
  trials.stop_when(is_over);
  std::size_t faults = failure.firings.size();
  Seconds used{};
  Seconds reading = cpu_time_with_children();
  trials.on_wait([&] {
    // The reading falls when a trial is killed.
    const Seconds earlier = std::exchange(reading, cpu_time_with_children());
    used += std::max(reading - earlier, Seconds{});
    if (stop != 0 || used >= cpu_time) is_over = 1;
    if (settings_.shows_progress && is_status_due())
      show_status(fmt::format("seed {} fails with {}; testing which it needs ({:.0f} of {:.0f} CPU-seconds)", failure.seed,
                              counted(faults, "fault"), used.count(), cpu_time.count()));
  });
  scenarios::Shrunk shrunk = remove_needless_faults(
      kind.failing, trials, [&](std::string_view, const scenarios::Shrunk& best) { faults = best.failure.firings.size(); });
  const bool is_smaller = shrunk.failure.firings.size() < failure.firings.size();
  // If no trial has failed, the failure may not repeat at all.
  const bool repeats =
      is_smaller ||
      (shrunk.needs_each_fault &&
       trials.run({{shrunk.scenario, failure.seed, std::nullopt}}, failure, scenarios::Trials::Wanted::all).front());
  clear_status();
  cpu_time_used_ += used;
  if (!repeats) return {};
  reports::FailureNeeds needs =
      reports::measured_needs(shrunk.scenario, shrunk.failure.firings, shrunk.needs_each_fault, failure.seed);
  const std::string name = "reduced.toml";
  shrunk.scenario.run.first_seed = shrunk.scenario.run.last_seed = failure.seed;
  if (is_smaller && kind.folder.write(name, print_scenario(relocated(std::move(shrunk.scenario), kind.folder.path_of(name)))))
    needs.scenario_file = kind.folder.path_of(name);
  return needs;
}

}  // namespace squall::tools
