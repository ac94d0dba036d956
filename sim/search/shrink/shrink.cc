#include "sim/search/shrink/shrink.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "sim/runner/component_scenario.h"
#include "sim/scenario/language/print.h"
#include "sim/scenario/plan/freeze.h"
#include "sim/scenario/plan/plan.h"
#include "sim/search/shrink/component_shrink.h"
#include "sim/search/shrink/edits.h"
#include "sim/search/shrink/few_runs.h"
#include "sim/search/shrink/necessity.h"
#include "sim/search/shrink/retry.h"
#include "sim/search/shrink/slippage.h"

namespace squall::scenarios {
namespace {

// When an edit counts as harmful: in the first pass over all steps, and in the end.
constexpr double quick_confidence = 0.75;
constexpr double final_confidence = 0.95;
constexpr double search_budget = 0.88;  // the rest is for tidy_steps()
constexpr double sample_budget = 0.7;   // a later sample could not pay for itself
constexpr double rare_rate = 0.25;
// The reproduction rate is measured only when the search stalls, because a failing run may be expensive.
constexpr std::size_t passes_before_sample = 6;
constexpr std::size_t changes_between_samples = 4;

// What the search knows at one time. A copy is a checkpoint.
struct SearchState {
  Shrunk shrunk;
  ReproductionRate rate;
};

// What the passing trials have shown.
struct TrialRecord {
  Necessity necessity;
  std::map<std::string, std::size_t> attempts;  // by digest, of the candidates made from the current scenario
  std::uint64_t chunks = 0;
  std::uint64_t retries = 0;
  std::size_t passes_in_a_row = 0;
};

struct StepOffer {
  const Step* step = nullptr;
  std::vector<Edit> edits;
};

struct Proposal {
  const StepOffer* offer = nullptr;
  Chunk chunk;
  TrialRecord if_passed;
};

std::optional<Scenario> apply_edit(const Shrunk& shrunk, const Edit& edit) {
  return apply_edits(shrunk.scenario, shrunk.failure, std::span{&edit, 1});
}

// For comparing two results of the same failure.
std::int64_t reading_effort(const Shrunk& shrunk) {
  const Scenario unnamed = apply_edit(shrunk, drop_fault_names({}, {}).front()).value_or(shrunk.scenario);
  const Size size = size_of(unnamed, shrunk.failure.seed);
  return static_cast<std::int64_t>(size.lines) + 2 * size.nodes + std::ssize(shrunk.failure.firings);
}

class Search {
 public:
  using OnStep = std::function<void(std::string_view, const Shrunk&)>;

  Search(Shrunk shrunk, Trials& trials, const OnStep& on_step) : trials_{trials}, on_step_{on_step} {
    state_.shrunk = std::move(shrunk);
  }

  Shrunk run() && {
    if (!fix_sampled_values()) return std::move(state_.shrunk);
    announce("no faults that came too late or had no effect");
    if (!attempt(drop_unused(scenario(), failure(), true))) attempt(drop_unused(scenario(), failure(), false));
    reduce(exact_steps(), final_confidence, search_budget);
    if (!may_miss_a_bound(scenario().expect, failure().check)) recovery_ = classify_recovery(scenario(), failure(), trials_);
    if (recovery_ == Recovery::stuck) attempt({"no faults", [](Scenario& one) { one.faults.clear(); }});
    reduce(shrink_steps(), quick_confidence, search_budget);
    try_with_pinned_faults();
    do {
      record_.necessity.doubt(quick_confidence);
    } while (reduce(shrink_steps(), final_confidence, search_budget));
    const bool searched_all = trials_.spent() < search_budget;
    tidying_ = true;
    record_.necessity = {};
    reduce(tidy_steps(), final_confidence, 1);
    state_.shrunk.complete = searched_all && trials_.spent() < 1;
    return std::move(state_.shrunk);
  }

 private:
  [[nodiscard]] const Scenario& scenario() const { return state_.shrunk.scenario; }
  [[nodiscard]] const Failure& failure() const { return state_.shrunk.failure; }
  void announce(std::string_view step) const {
    if (on_step_) on_step_(step, state_.shrunk);
  }

  void adopt(Scenario smaller, Failure its_failure) {
    left_behind_.insert(scenario().digest);
    state_.shrunk = {std::move(smaller), std::move(its_failure)};
    record_.attempts.clear();
    record_.passes_in_a_row = 0;
  }

  bool adopt_first_to_fail(std::vector<Trial> trials) {
    std::vector<std::optional<Failure>> failures = trials_.run(trials, failure(), Trials::Wanted::first);
    for (std::size_t at = 0; at < trials.size(); ++at) {
      if (!failures[at]) continue;
      adopt(std::move(trials[at].scenario), std::move(*failures[at]));
      return true;
    }
    return false;
  }

  // Whether a correct cluster might fail like this candidate.
  bool has_slipped(const Scenario& candidate, const Failure& its_failure, bool setup_changed) {
    if (recovery_ != Recovery::stuck) return false;
    if (classify_recovery(candidate, its_failure, trials_) == Recovery::slow) return true;
    return setup_changed && fails_without_its_faults(candidate, its_failure, trials_);
  }

  // Tries an edit once, with the current seed.
  bool attempt(const Edit& edit) {
    std::optional<Scenario> candidate = apply_edit(state_.shrunk, edit);
    return candidate && adopt_first_to_fail({first_trial(std::move(*candidate), failure())});
  }

  // Firings refer to the faults of the plan, so no other edit is possible before this one. Only a forked run needs retries.
  bool fix_sampled_values() {
    announce("fixed values in place of random ones");
    std::vector<Scenario> candidates;
    for (const Edit& edit : write_draws_down(scenario(), failure())) {
      std::optional<Scenario> candidate = apply_edit(state_.shrunk, edit);
      if (!candidate && !failure().forked)
        return print_scenario(freeze(scenario(), failure().seed)) == print_scenario(scenario());
      candidates.push_back(candidate.value_or(scenario()));
    }
    for (std::uint64_t round = 0; round < 64 && trials_.spent() < search_budget; ++round) {
      std::vector<Trial> trials;
      for (const Scenario& candidate : candidates) {
        if (round == 0) {
          trials.push_back(first_trial(candidate, failure()));
          continue;
        }
        for (const RetryKind kind : {RetryKind::nudge, RetryKind::new_seed}) {
          trials.push_back(retry_trial(candidate, failure(), kind, ++record_.retries));
        }
      }
      if (adopt_first_to_fail(std::move(trials))) return true;
    }
    return false;
  }

  [[nodiscard]] bool sample_is_due() const {
    if (tidying_ || trials_.spent() >= sample_budget) return false;
    return record_.passes_in_a_row >= passes_before_sample && changes_since_sample_ >= changes_between_samples;
  }

  // Retries the current scenario, more often if the failure is rare. Moves to a retry that fails sooner or after fewer faults.
  void sample_rate() {
    announce("measuring how often it fails");
    constexpr std::array kinds{RetryKind::nudge, RetryKind::new_seed};
    constexpr std::size_t samples_at_once = 8;
    state_.rate.age();
    changes_since_sample_ = 0;
    std::optional<Shrunk> best;
    std::size_t reproduced = 0;
    for (std::size_t round = 0; round < 3 && reproduced < 2 && trials_.spent() < search_budget; ++round) {
      std::vector<Trial> trials;
      for (std::size_t at = 0; at < samples_at_once; ++at) {
        trials.push_back(retry_trial(scenario(), failure(), kinds.at(at % 2), ++record_.retries));
      }
      const std::vector<std::optional<Failure>> failures = trials_.run(trials, failure(), Trials::Wanted::all);
      for (std::size_t at = 0; at < trials.size(); ++at) {
        const std::optional<Failure>& one = failures[at];
        state_.rate.add(trials[at].seed == failure().seed ? RetryKind::nudge : RetryKind::new_seed, one.has_value());
        if (!one) continue;
        ++reproduced;
        const Failure& so_far = best ? best->failure : failure();
        const bool fewer_faults = one->firings.size() < so_far.firings.size() && one->at <= so_far.at;
        if (fewer_faults || one->at < so_far.at * 3 / 4) best = Shrunk{trials[at].scenario, *one};
      }
    }
    if (!best || has_slipped(best->scenario, best->failure, false)) return;
    adopt(std::move(best->scenario), std::move(best->failure));
    attempt(drop_unused(scenario(), failure(), false));
  }

  // Event triggers and roles usually make a failure robust. If they do not, the times and nodes of the failing run may.
  void try_to_reproduce_more_often() {
    const SearchState before = state_;
    if (!attempt(pin_faults(scenario(), failure()))) return;
    state_.rate = {};
    sample_rate();
    if (state_.rate.after(Disturbance::timing) < 1.5 * before.rate.after(Disturbance::timing)) go_back_to(before);
  }

  // A fault may be needed only to trigger another one, and a repeated fault only for some of its firings.
  void try_with_pinned_faults() {
    const auto is_triggered = [](const FaultSpec& fault) { return fault.trigger != TriggerKind::at_time || fault.every; };
    if (trials_.spent() >= search_budget || std::ranges::none_of(scenario().faults, is_triggered)) return;
    announce("fixed times in place of triggers");
    const SearchState before = state_;
    const TrialRecord known = record_;
    const std::set<std::string> left_behind = left_behind_;
    if (!attempt(pin_faults(scenario(), failure()))) return;
    record_.necessity.doubt(0.5);
    reduce(shrink_steps(), quick_confidence, (trials_.spent() + search_budget) / 2);
    // A trigger is worth a few lines: it names the moment that matters.
    if (reading_effort(state_.shrunk) + 2 < reading_effort(before.shrunk)) return;
    go_back_to(before);
    record_ = known;
    left_behind_ = left_behind;
  }

  void go_back_to(const SearchState& checkpoint) {
    state_ = checkpoint;
    record_.attempts.clear();
  }

  [[nodiscard]] std::vector<StepOffer> offers_of(std::span<const Step> steps) const {
    const bool keeps_setup = recovery_ == Recovery::slow || may_miss_a_bound(scenario().expect, failure().check);
    std::vector<StepOffer> offers;
    for (const Step& step : steps) {
      if (step.may_ask_more && keeps_setup) continue;
      offers.push_back({&step, step.edits(scenario(), failure())});
      std::set<std::string> keys;  // workloads may share a name
      for (Edit& edit : offers.back().edits) {
        while (!keys.insert(edit.key).second) edit.key += '+';
      }
    }
    return offers;
  }

  // The trial for a chunk. Empty if the result is invalid, or if it has been tried and a retry is pointless.
  std::optional<Trial> trial_of(const StepOffer& offer, const Chunk& chunk, TrialRecord& record) const {
    std::vector<Edit> edits;
    for (const std::size_t index : chunk.edits) edits.push_back(offer.edits[index]);
    std::optional<Scenario> candidate = apply_edits(scenario(), failure(), edits);
    if (!candidate || left_behind_.contains(candidate->digest)) return std::nullopt;
    const std::size_t attempt = record.attempts[candidate->digest]++;
    if (attempt == 0) return first_trial(std::move(*candidate), failure());
    // A nudge would undo the rounding of times.
    const bool seeds_pay = state_.rate.of(RetryKind::new_seed) >= rare_rate;
    if (offer.step->disturbance == Disturbance::none || (tidying_ && !seeds_pay)) return std::nullopt;
    const RetryKind kind = tidying_ ? RetryKind::new_seed : state_.rate.choose(offer.step->disturbance, attempt);
    return retry_trial(*candidate, failure(), kind, ++record.retries);
  }

  // Adds trials in the order of their expected gain, each on the assumption that those before it pass.
  void propose(std::span<const StepOffer> offers, double confidence, std::vector<Trial>& trials,
               std::vector<Proposal>& proposals) {
    while (trials.size() < trials_.batch_size() && !sample_is_due()) {
      const Random random{++record_.chunks};
      Proposal best;
      double best_gain = 0;
      for (const StepOffer& offer : offers) {
        Chunk chunk = record_.necessity.choose(*offer.step, offer.edits, confidence, random);
        const double gain = chunk.gain * state_.rate.after(offer.step->disturbance);
        if (gain <= best_gain) continue;
        best_gain = gain;
        best.offer = &offer;
        best.chunk = std::move(chunk);
      }
      if (best.offer == nullptr) return;
      const Step& step = *best.offer->step;
      std::optional<Trial> trial = trial_of(*best.offer, best.chunk, record_);
      record_.necessity.passed(step, best.offer->edits, best.chunk, trial ? state_.rate.after(step.disturbance) : 1);
      if (!trial) continue;
      record_.passes_in_a_row += step.disturbance == Disturbance::none ? 0 : 1;
      best.if_passed = record_;
      trials.push_back(std::move(*trial));
      proposals.push_back(std::move(best));
    }
  }

  // Returns false if no edit is left to try.
  bool try_next_chunks(std::span<const Step> steps, double confidence, bool& changed) {
    if (sample_is_due()) {
      sample_rate();
      const bool is_rare = state_.rate.after(Disturbance::timing) < rare_rate;
      if (is_rare && !std::exchange(tried_to_reproduce_more_often_, true)) try_to_reproduce_more_often();
    }
    const std::vector<StepOffer> offers = offers_of(steps);
    std::vector<Trial> trials;
    std::vector<Proposal> proposals;
    propose(offers, confidence, trials, proposals);
    if (trials.empty()) return false;
    announce(proposals.front().offer->step->name);
    std::vector<std::optional<Failure>> failures = trials_.run(trials, failure(), Trials::Wanted::first);
    std::size_t hit = 0;
    while (hit + 1 < trials.size() && !failures[hit]) ++hit;
    Proposal& proposal = proposals[hit];
    record_ = std::move(proposal.if_passed);
    if (!failures[hit]) return true;
    const Step& step = *proposal.offer->step;
    if (has_slipped(trials[hit].scenario, *failures[hit], step.may_ask_more)) return true;
    record_.necessity.forget(step, proposal.offer->edits, proposal.chunk);
    adopt(std::move(trials[hit].scenario), std::move(*failures[hit]));
    changed = true;
    if (step.disturbance == Disturbance::none) return true;
    attempt(drop_unused(scenario(), failure(), false));
    ++changes_since_sample_;
    return true;
  }

  // Returns whether the scenario has changed.
  bool reduce(std::span<const Step> steps, double confidence, double budget) {
    bool changed = false;
    while (trials_.spent() < budget && try_next_chunks(steps, confidence, changed)) {
    }
    return changed;
  }

  Trials& trials_;
  const OnStep& on_step_;
  SearchState state_;
  TrialRecord record_;
  std::set<std::string> left_behind_;  // digests: two steps that undo each other would go on for ever
  std::size_t changes_since_sample_ = changes_between_samples;
  bool tried_to_reproduce_more_often_ = false;
  Recovery recovery_ = Recovery::irrelevant;  // of the original failure
  bool tidying_ = false;
};

}  // namespace

Shrunk shrink(Scenario scenario, Failure failure, Trials& trials,
              const std::function<void(std::string_view, const Shrunk&)>& on_step) {
  if (scenario.component) return shrink_component({std::move(scenario), std::move(failure)}, trials);
  if (!scenario.applications.empty() || !scenario.cluster.programs.empty())
    return shrink_in_few_runs({std::move(scenario), std::move(failure)}, trials, false, on_step);
  return Search{{std::move(scenario), std::move(failure)}, trials, on_step}.run();
}

Size size_of(const Scenario& scenario, std::uint64_t seed) {
  Size size;
  const Table document = document_of(scenario);
  for (const Table::Entry& top : document.entries()) {
    std::size_t lines = top.scalar.empty() ? 0 : 1;
    for (const Table& table : top.tables) lines += 1 + table.entries().size();
    size.lines += lines;
    if (top.key == "fault" || top.key == "workload" || top.key == "swarm") size.lines_of_faults_and_workloads += lines;
  }
  if (scenario.component) {
    size.operations = sequence_of(scenario, seed).value().operations.size();
    if (!scenario.component->operations.empty()) size.lines += size.operations + 1;
    return size;
  }
  const Plan plan = make_plan(scenario, seed);
  size.nodes = static_cast<std::int64_t>(plan.servers.size()) + plan.ensemble;
  for (const WorkloadPlan& workload : plan.workloads) size.nodes += static_cast<std::int64_t>(workload.clients);
  for (const ApplicationSpec& application : scenario.applications) size.nodes += application.replicas.least();
  return size;
}

}  // namespace squall::scenarios
