#include "sim/search/shrink/few_runs.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/base/json.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/scenario/plan/freeze.h"
#include "sim/search/shrink/edits.h"

namespace squall::scenarios {
namespace {

class FewRunsSearch {
 public:
  using OnStep = std::function<void(std::string_view, const Shrunk&)>;

  FewRunsSearch(Shrunk failing, Trials& trials, bool needs_faults, const OnStep& on_step)
      : best_{std::move(failing)}, trials_{trials}, needs_faults_{needs_faults}, on_step_{on_step} {}

  Shrunk run() && {
    reduce_faults();
    if (!scenario().faults.empty()) reduce_setup();
    cut_thread_delays();
    if (scenario().applications.empty()) {
      reduce_load();
      needs_faults_ = false;
      remove_faults();  // the smaller scenario may need fewer
    }
    return result();
  }

  Shrunk run_on_faults() && {
    reduce_faults();
    remove_faults();
    return result();
  }

 private:
  using Candidates = std::vector<std::vector<Edit>>;

  void reduce_faults() {
    // Firings refer to the faults of the frozen scenario, which has the same run.
    const Edit sampled{"sampled", [this](Scenario& one) { one = freeze(one, failure().seed); }};
    if (auto frozen = apply_edits(scenario(), failure(), std::span{&sampled, 1})) best_.scenario = std::move(*frozen);
    if (scenario().applications.empty() && has_episodes(scenario().faults)) remove_episodes();
    keep_likely_faults();
    remove_faults();
    while (adopt_any("fewer repetitions", separately(repeat_less(scenario(), failure())))) {
    }
  }

  Shrunk result() {
    best_.complete = !was_cut_short_ && trials_.spent() < 1;
    const std::vector<std::size_t> fired = fired_faults();
    best_.needs_each_fault = std::ranges::all_of(fired, [&](std::size_t index) {
      std::vector<std::size_t> others = fired;
      std::erase(others, index);
      const std::optional<Scenario> without = apply_edits(scenario(), failure(), keep_only(others));
      return without && passed_.contains(without->digest);
    });
    return std::move(best_);
  }

  [[nodiscard]] const Scenario& scenario() const { return best_.scenario; }
  [[nodiscard]] const Failure& failure() const { return best_.failure; }

  static Candidates separately(const std::vector<Edit>& edits) {
    Candidates candidates;
    for (const Edit& edit : edits) candidates.push_back({edit});
    return candidates;
  }

  // An optimistic estimate of a candidate's wall time. With episodes, the duration is only a limit.
  [[nodiscard]] double seconds_for(const Scenario& candidate) const {
    if (has_episodes(scenario().faults)) return 0;
    const Json report = Json::parse(failure().report).value_or(Json{});
    const double cut = std::chrono::duration<double>{scenario().run.duration - candidate.run.duration}.count();
    const double kept = 1 - (cut / std::max(1.0, report["virtual_s"].real().value_or(0)));
    // With a slow start, about half of the time does not depend on the duration.
    const double wall = report["wall_s"].real().value_or(0);
    return 0.9 * (std::min(wall / 2, 30.0) + (std::max(wall / 2, wall - 30) * std::clamp(kept, 0.0, 1.0)));
  }

  // A run that the budget would cut short is not started.
  bool has_time_for(const Scenario& candidate) {
    const bool has_time = trials_.spent() + trials_.share_of(runs_per_edit_ * seconds_for(candidate)) < 1;
    was_cut_short_ = was_cut_short_ || !has_time;
    return has_time;
  }

  // Moves to the first candidate that fails.
  bool adopt_any(std::string_view step, const Candidates& candidates) {
    std::vector<Trial> trials;
    for (const std::vector<Edit>& edits : candidates) {
      std::optional<Scenario> smaller = apply_edits(scenario(), failure(), edits);
      if (!smaller || (needs_faults_ && smaller->faults.empty()) || passed_.contains(smaller->digest) ||
          undecided_.contains(smaller->digest))
        continue;
      if (std::ranges::any_of(trials, [&](const Trial& one) { return one.scenario.digest == smaller->digest; })) continue;
      if (has_time_for(*smaller)) trials.push_back({std::move(*smaller), failure().seed, std::nullopt});
    }
    if (trials.empty()) return false;
    if (on_step_) on_step_(step, best_);
    const std::size_t undecided = trials_.undecided();
    std::vector<std::optional<Failure>> failures = trials_.run(trials, failure(), Trials::Wanted::first);
    const bool are_decided = trials_.undecided() == undecided && trials_.spent() < 1;
    for (std::size_t at = 0; at < trials.size(); ++at) {
      if (std::optional<Failure>& found = failures[at]) {
        best_ = {std::move(trials[at].scenario), std::move(*found)};
        return true;
      }
      (are_decided ? passed_ : undecided_).insert(trials[at].scenario.digest);
    }
    return false;
  }

  [[nodiscard]] std::vector<std::size_t> fired_faults() const {
    std::set<std::size_t> fired;
    for (const Firing& firing : failure().firings) {
      if (firing.fault < scenario().faults.size()) fired.insert(firing.fault);
    }
    return {fired.begin(), fired.end()};
  }

  // A fault that follows added partitions stays with them: without a restart, a correct consumer may not notice them.
  [[nodiscard]] std::vector<Edit> keep_only(std::span<const std::size_t> kept) const {
    const std::vector<FaultSpec>& faults = scenario().faults;
    std::vector<Edit> edits = drop_faults(scenario(), failure());
    for (std::size_t index = faults.size(); index-- > 0;) {
      const auto keeps_it = [&](std::size_t one) {
        return one == index || (faults[one].kind == FaultKind::add_partitions && faults[index].after == faults[one].name);
      };
      if (std::ranges::any_of(kept, keeps_it)) edits.erase(edits.begin() + static_cast<std::ptrdiff_t>(index));
    }
    return edits;
  }

  [[nodiscard]] std::vector<std::int64_t> fired_episodes() const {
    std::set<std::int64_t> numbers;
    // A run goes on after an exception.
    for (const Firing& firing : failure().firings) {
      if (firing.fault < scenario().faults.size() && (numbers.empty() || firing.at <= failure().under_way))
        numbers.insert(episode_of(scenario().faults[firing.fault]));
    }
    return {numbers.begin(), numbers.end()};
  }

  static Edit keep_episodes(std::int64_t first, std::int64_t last) {
    return {"episodes", [=](Scenario& one) {
              std::erase_if(one.faults,
                            [=](const FaultSpec& fault) { return episode_of(fault) < first || episode_of(fault) > last; });
            }};
  }

  // Makes the episode the only fault phase, which starts when the clients are at work.
  [[nodiscard]] Edit episode_alone(std::int64_t number) const {
    const Duration lead = std::chrono::seconds{number == 1 ? 0 : 6};
    Duration start = Duration::max();
    Duration end{};
    for (const Firing& firing : failure().firings) {
      if (firing.fault >= scenario().faults.size() || episode_of(scenario().faults[firing.fault]) != number) continue;
      const FaultSpec& fault = scenario().faults[firing.fault];
      start = std::min(start, firing.at - fault.since - Duration{fault.at.least()});
      end = std::max(end, firing.at + firing.lasts);
    }
    return {"episode", [=](Scenario& one) {
              keep_episodes(number, number).apply(one);
              delay_faults(lead).apply(one);
              Duration last = lead + end - start;
              for (FaultSpec& fault : one.faults) {
                std::erase_if(fault.values, [](const auto& value) { return value.first == "episode"; });
                if (fault.trigger == TriggerKind::on_event) fault.since += lead;
                last = std::max(last, Duration{fault.at.least()});
              }
              one.run.duration = std::chrono::ceil<std::chrono::seconds>(last) + std::chrono::seconds{1};
            }};
  }

  // The cause is mostly in the last episode that ran. Only the checks at the end can blame an earlier one.
  void remove_episodes() {
    for (auto fired = fired_episodes(); !fired.empty(); fired = fired_episodes()) {
      const std::int64_t last = fired.back();
      if (adopt_any("its episode alone", {{episode_alone(last)}}) || fired.size() == 1) return;
      const std::int64_t middle = fired[fired.size() / 2];
      if (!adopt_any("fewer episodes",
                     separately({keep_episodes(last, last), keep_episodes(middle, last), keep_episodes(1, middle - 1)})))
        return;
    }
  }

  // The measured cause comes first. A guess lists the faults that were near the harm, which is also a good start.
  void keep_likely_faults() {
    constexpr std::size_t faults_min = 4;
    if (fired_faults().size() < faults_min) return;
    const Json report = Json::parse(failure().report).value_or(Json{});
    const std::vector<JsonView> names = report["answer"]["cause"]["faults"].elements();
    std::vector<std::size_t> named = fired_faults();
    std::erase_if(named, [&](std::size_t index) {
      return std::ranges::none_of(names, [&](JsonView name) { return name.string() == scenario().faults[index].name; });
    });
    std::vector<std::size_t> effective;
    for (std::size_t at = 0; at < failure().firings.size(); ++at) {
      if (std::ranges::count(failure().without_effect, at) == 0) effective.push_back(failure().firings[at].fault);
    }
    std::erase_if(effective, [this](std::size_t index) { return index >= scenario().faults.size(); });
    Candidates candidates;
    if (!named.empty() && named.size() < fired_faults().size()) candidates.push_back(keep_only(named));
    if (!failure().without_effect.empty()) candidates.push_back(keep_only(effective));
    adopt_any("only the likely faults", candidates);
  }

  // Bisects the time that can be cut from a fault, which is less than `most`.
  void cut_fault(Duration most, const std::function<void(FaultSpec&, Duration)>& cut, std::size_t index) {
    constexpr Duration precision = std::chrono::milliseconds{10};
    const FaultSpec whole = scenario().faults[index];
    for (Duration fails{}, passes = most; passes - fails > precision && has_time_for(scenario());) {
      const Duration middle = std::chrono::floor<std::chrono::milliseconds>((passes + fails) / 2);
      const auto apply = [&](Scenario& one) { cut(one.faults[index] = whole, middle); };
      (adopt_any("fewer thread delays", {{Edit{"delays", apply}}}) ? fails : passes) = middle;
    }
  }

  static void set_value(FaultSpec& fault, std::string_view key, Duration time) {
    std::erase_if(fault.values, [&](const auto& value) { return value.first == key; });
    fault.values.emplace_back(key, Value::fixed(time.count(), Unit::duration));
  }

  // A shorter fault has the same first delays, so it can end just after the last one that the failure needs. A later start
  // gives other delays, so it is kept only where the failure happens again.
  void cut_thread_delays() {
    for (std::size_t index = 0; index < scenario().faults.size(); ++index) {
      const auto firing = std::ranges::find(failure().firings, index, &Firing::fault);
      if (scenario().faults[index].kind != FaultKind::fiber_delay || firing == failure().firings.end()) continue;
      const Duration until_failure = std::max(failure().under_way - firing->at, Duration{});
      const Duration lasts = std::min<Duration>(
          firing->lasts, std::chrono::ceil<std::chrono::milliseconds>(until_failure) + std::chrono::seconds{1});
      cut_fault(lasts, [=](FaultSpec& fault, Duration time) { set_value(fault, "for", lasts - time); }, index);
      const FaultSpec& fault = scenario().faults[index];
      if (fault.trigger != TriggerKind::at_time || !fault.at.is_fixed() || !fault.value("for").is_fixed()) continue;
      const Duration left{fault.value("for").least()};
      const auto start_later = [=](FaultSpec& later, Duration time) {
        later.at = Value::fixed(later.at.least() + time.count(), Unit::duration);
        set_value(later, "for", left - time);
      };
      cut_fault(left, start_later, index);
    }
  }

  // Delta debugging: each part alone, then all but each part, then smaller parts.
  void remove_faults() {
    for (std::size_t parts = 2; trials_.spent() < 1;) {
      const std::vector<std::size_t> fired = fired_faults();
      if (fired.size() <= 3 || parts > fired.size()) parts = fired.size();
      Candidates candidates(2 * parts);
      for (std::size_t part = 0; part < parts; ++part) {
        std::vector<std::size_t> inside;
        std::vector<std::size_t> outside;
        for (std::size_t at = 0; at < fired.size(); ++at)
          (at * parts / fired.size() == part ? inside : outside).push_back(fired[at]);
        candidates[part] = keep_only(inside);
        candidates[parts + part] = keep_only(outside);
      }
      if (parts == fired.size()) candidates.push_back(keep_only(fired));
      if (adopt_any("fewer faults", candidates)) {
        parts = 2;
      } else if (parts == fired.size()) {
        return;
      } else {
        parts *= 2;
      }
    }
  }

  // Ends the run soon after the last fault. With `earlier`, the first fault also moves near the start.
  [[nodiscard]] Edit shorten(bool earlier) const {
    using std::chrono::seconds;
    Duration first = scenario().run.duration;
    Duration last{};
    for (const Firing& firing : failure().firings) last = std::max(last, firing.at + firing.lasts);
    for (const FaultSpec& fault : scenario().faults) {
      if (fault.trigger == TriggerKind::on_event) first = std::min(first, fault.since);
      if (fault.trigger == TriggerKind::at_time) first = std::min(first, Duration{fault.at.is_fixed() ? fault.at.least() : 0});
    }
    const Duration shift = earlier ? std::max(std::chrono::floor<seconds>(first) - seconds{6}, seconds{0}) : seconds{0};
    return {"shorter", [shift, end = std::chrono::ceil<seconds>(last) - shift + seconds{5}](Scenario& one) {
              one.run.duration = std::min(one.run.duration, end);
              if (shift == Duration{}) return;
              delay_faults(-shift).apply(one);
              for (FaultSpec& fault : one.faults) {
                if (fault.trigger == TriggerKind::on_event) fault.since -= shift;
              }
            }};
  }

  [[nodiscard]] Candidates fewer_replicas() const {
    Candidates candidates;
    for (std::size_t index = 0; index < scenario().applications.size(); ++index) {
      for (const std::int64_t count : {1, 2}) {
        if (count >= scenario().applications[index].replicas.least()) continue;
        const auto apply = [=](Scenario& one) { one.applications[index].replicas = Value::fixed(count, Unit::count); };
        candidates.push_back({Edit{"replicas", apply}});
      }
    }
    return candidates;
  }

  [[nodiscard]] Candidates fewer_records() const {
    constexpr std::int64_t few = 50;
    Candidates candidates;
    for (std::size_t index = 0; index < scenario().feeds.size(); ++index) {
      const FeedSpec& feed = scenario().feeds[index];
      const auto remove = [index](Scenario& one) { one.feeds.erase(one.feeds.begin() + static_cast<std::ptrdiff_t>(index)); };
      const auto reduce = [index](Scenario& one) {
        FeedSpec& smaller = one.feeds[index];
        smaller.count = (smaller.count + 3) / 4;
        if (smaller.preload != INT64_MAX) smaller.preload /= 4;
      };
      if (scenario().feeds.size() > 1) candidates.push_back({Edit{"feed", remove}});
      if (feed.count > few || feed.preload > few) candidates.push_back({Edit{"records", reduce}});
    }
    return candidates;
  }

  // A correct program may fail with less time, fewer replicas or fewer records, for example if its check counts them. So these
  // edits stay only if the result does not fail without its faults.
  void reduce_setup() {
    const auto has_time = [this] {
      was_cut_short_ = was_cut_short_ || trials_.spent() >= 0.8;
      return trials_.spent() < 0.8;
    };
    runs_per_edit_ = 2;
    needs_faults_ = true;
    Shrunk before = best_;
    if (has_time()) adopt_any("a shorter run", separately({shorten(true), shorten(false)}));
    while (has_time() && adopt_any("fewer replicas", fewer_replicas())) {
    }
    while (has_time() && adopt_any("fewer records", fewer_records())) {
    }
    runs_per_edit_ = 1;
    if (scenario().digest == before.scenario.digest) return;
    const std::optional<Scenario> control = without_any_fault(scenario());
    const bool fails =
        !control || trials_.run({{*control, failure().seed, std::nullopt}}, failure(), Trials::Wanted::all).front();
    if (fails || trials_.spent() >= 1) best_ = std::move(before);
  }

  // A bound of [expect] holds only for the clients that it was written for.
  void reduce_load() {
    if (may_miss_a_bound(scenario().expect, failure().check)) return;
    if (scenario().faults.empty()) adopt_any("a shorter run", separately(end_at_failure(scenario(), failure())));
    while (adopt_any("fewer workloads", separately(drop_workloads(scenario(), failure())))) {
    }
  }

  Shrunk best_;
  Trials& trials_;
  bool needs_faults_;
  bool was_cut_short_ = false;
  int runs_per_edit_ = 1;  // 2 if it needs a control
  const OnStep& on_step_;
  std::set<std::string> passed_;     // digests
  std::set<std::string> undecided_;  // likewise, of trials that may have ended without a verdict
};

}  // namespace

std::optional<Scenario> without_any_fault(const Scenario& scenario) {
  const Edit edit{"no faults", [](Scenario& one) {
                    one.faults.clear();
                    one.swarm.reset();
                  }};
  return apply_edits(scenario, {}, std::span{&edit, 1});
}

Shrunk shrink_in_few_runs(Shrunk failing, Trials& trials, bool needs_faults,
                          const std::function<void(std::string_view, const Shrunk&)>& on_step) {
  return FewRunsSearch{std::move(failing), trials, needs_faults, on_step}.run();
}

Shrunk remove_needless_faults(Shrunk failing, Trials& trials,
                              const std::function<void(std::string_view, const Shrunk&)>& on_step) {
  return FewRunsSearch{std::move(failing), trials, false, on_step}.run_on_faults();
}

}  // namespace squall::scenarios
