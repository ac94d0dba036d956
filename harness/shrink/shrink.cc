#include "harness/shrink/shrink.h"

#include <array>
#include <set>
#include <string>

#include "harness/language/print.h"
#include "harness/plan/plan.h"
#include "harness/shrink/edits.h"

namespace squall::scenarios {
namespace {

constexpr std::array<std::size_t, 3> seeds_tried{1, 4, 12};

Size size_of(const Shrunk& one) { return size_of(one.scenario, one.failure.seed); }

class Search {
 public:
  using OnStep = std::function<void(std::string_view, const Shrunk&)>;

  Search(Trials& trials, const OnStep& on_step) : trials_{trials}, on_step_{on_step} {}

  // Until no step makes it smaller, with any number of seeds.
  void reduce(Shrunk& shrunk, bool writes_firings_down) {
    for (const std::size_t seeds : seeds_tried) {
      if (seeds > 1 && !trials_.over()) {
        if (auto sooner = trials_.sooner(shrunk.scenario, shrunk.failure, seeds_tried.back())) {
          shrunk.failure = std::move(*sooner);
        }
      }
      while (!trials_.over() && take_steps(shrunk, seeds, writes_firings_down)) {
      }
    }
  }

  // The last that had the fewest lines of faults and workloads on the way; nothing if no step was taken.
  [[nodiscard]] const std::optional<Shrunk>& shortest() const { return shortest_; }

 private:
  // Each step once. Whether one made it smaller.
  bool take_steps(Shrunk& shrunk, std::size_t seeds, bool writes_firings_down) {
    bool smaller = false;
    for (const Step& step : shrink_steps()) {
      if (step.edits == write_firings_down && !writes_firings_down) continue;
      if (on_step_) on_step_(step.name, shrunk);
      if (!repeat(step, shrunk, seeds)) continue;
      smaller = true;
      const std::size_t lines = size_of(shrunk).lines_of_faults_and_workloads;
      if (!shortest_ || lines <= size_of(*shortest_).lines_of_faults_and_workloads) shortest_ = shrunk;
    }
    return smaller;
  }

  bool repeat(const Step& step, Shrunk& shrunk, std::size_t seeds) {
    bool any = false;
    while (!trials_.over()) {
      std::vector<Scenario> smaller = candidates(step, shrunk.scenario, shrunk.failure);
      std::erase_if(smaller, [&](const Scenario& one) { return left_behind_.contains(one.digest); });
      auto hit = smaller.empty() ? std::nullopt : trials_.first_to_fail(smaller, shrunk.failure, seeds);
      if (!hit) return any;
      left_behind_.insert(shrunk.scenario.digest);
      shrunk.scenario = std::move(smaller[hit->candidate]);
      shrunk.failure = std::move(hit->failure);
      any = true;
    }
    return any;
  }

  Trials& trials_;
  const OnStep& on_step_;
  std::set<std::string> left_behind_;  // digests: two steps that undo each other would go on for ever
  std::optional<Shrunk> shortest_;
};

}  // namespace

Shrunk shrink(Scenario scenario, Failure failure, Trials& trials,
              const std::function<void(std::string_view, const Shrunk&)>& on_step) {
  Shrunk shrunk{std::move(scenario), std::move(failure)};
  Search search{trials, on_step};
  search.reduce(shrunk, true);
  // Where a failure needs most of what fired, or the time is over, that takes more lines than what made it fire.
  if (search.shortest() && size_of(*search.shortest()).lines < size_of(shrunk).lines) {
    shrunk = *search.shortest();
    search.reduce(shrunk, false);
  }
  shrunk.complete = !trials.over();
  return shrunk;
}

Size size_of(const Scenario& scenario, std::uint64_t seed) {
  Size size;
  bool counted = false;
  std::string_view text;
  const std::string printed = print_scenario(scenario);
  for (text = printed; !text.empty();) {
    const std::size_t end = text.find('\n');
    const std::string_view line = text.substr(0, end);
    if (line.starts_with("[")) counted = line == "[[fault]]" || line == "[[workload]]" || line == "[swarm]";
    if (!line.empty()) {
      ++size.lines;
      size.lines_of_faults_and_workloads += counted ? 1 : 0;
    }
    text.remove_prefix(end + 1);
  }
  const Plan plan = make_plan(scenario, seed);
  size.nodes = static_cast<std::int64_t>(plan.servers.size()) + plan.ensemble;
  for (const WorkloadPlan& workload : plan.workloads) size.nodes += static_cast<std::int64_t>(workload.clients);
  return size;
}

}  // namespace squall::scenarios
