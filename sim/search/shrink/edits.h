// How a scenario is made smaller: steps, each a list of edits of one kind. Pure: whether what comes out still fails is for
// others to find out.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/scenario.h"
#include "sim/scenario/language/table.h"
#include "sim/search/shrink/failure.h"

namespace squall::scenarios {

struct Edit {
  std::string key;  // identifies the edit within its step, also after other edits
  std::function<void(Scenario&)> apply{};
  double gain = 1;    // relative to the other edits of its step
  KeyPath removes{};  // from the document, in place of `apply`
};

// How much of the failing run an edit changes, if the failure does not depend on what it removes.
enum class Disturbance : std::uint8_t {
  none,       // the same run, so a retry is pointless
  timing,     // the same leaders and timeouts at slightly different times
  placement,  // other leaders too, like a new seed
};

struct Step {
  std::string_view name;  // what it does, for those who watch
  // `failure` is of a run of `scenario`. An edit may rely on the order of the lists in it: where several are made, the last is
  // first.
  std::vector<Edit> (*edits)(const Scenario& scenario, const Failure& failure) = nullptr;
  double gain = 1;       // of one edit: how much easier to read and cheaper to run it makes the scenario
  double needed = 1;     // how many of its edits typically remove the failure
  bool together = true;  // else the edits are alternatives, which are tried one by one
  Disturbance disturbance = Disturbance::timing;
  // What a correct cluster gives may become less by it: a cluster of three goes on without one, a cluster of one does not. A
  // bound of [expect] holds for the cluster, the clients and the pauses that it was written for, so where one was missed the
  // step is left out.
  bool may_ask_more = false;
};

// Steps that leave the failing run as it is.
[[nodiscard]] std::span<const Step> exact_steps();
// Those, and the steps that remove something from the run.
[[nodiscard]] std::span<const Step> shrink_steps();
// Steps that only make the result easier to read.
[[nodiscard]] std::span<const Step> tidy_steps();

// Whether the failure may be that a bound of the scenario was missed. After the step that drops expectations it is so: no other
// bound is left then.
[[nodiscard]] bool may_miss_a_bound(const ExpectSpec& expect, std::string_view check);

// Applies `edits`, the last first. A fault that they leave invalid gets the nodes that it targeted in `failure`, or else is
// removed. Keys that need a removed key go with it. Empty if the parser rejects the result, or if nothing has changed.
[[nodiscard]] std::optional<Scenario> apply_edits(const Scenario& scenario, const Failure& failure,
                                                  std::span<const Edit> edits);

// ---- single edits, and alternatives with the boldest first ----
[[nodiscard]] std::vector<Edit> write_draws_down(const Scenario& scenario, const Failure& failure);
// Removes the faults that did not fire and most of the run after the failure; optionally the faults that had no effect too.
[[nodiscard]] Edit drop_unused(const Scenario& scenario, const Failure& failure, bool without_effect);
// Replaces every trigger and role by the times and nodes of the failing run, with one fault for each firing.
[[nodiscard]] Edit pin_faults(const Scenario& scenario, const Failure& failure);
// Replaces the selectors of `fault` by the nodes of `firing`.
void pin_targets(FaultSpec& fault, const Firing& firing);
// Delays the faults that have a fixed time.
[[nodiscard]] Edit delay_faults(Duration by);

// ---- the edits of each step ----
[[nodiscard]] std::vector<Edit> write_firings_down(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> end_sooner(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> end_at_failure(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_faults(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_fault_names(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> repeat_less(const Scenario& scenario, const Failure& failure);
// A second between the begin and the first fault, and between two faults; earlier events as triggers.
[[nodiscard]] std::vector<Edit> wait_less(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> halve_faults(const Scenario& scenario, const Failure& failure);
// To whole multiples of so many nanoseconds.
template <std::int64_t Unit>
[[nodiscard]] std::vector<Edit> round_times(const Scenario& scenario, const Failure& failure);

[[nodiscard]] std::vector<Edit> drop_workloads(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_clients(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_topics(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_partitions(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_nodes(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_replicas(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> slow_down(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_operations(const Scenario& scenario, const Failure& failure);

// Whether every scenario needs this table or key, or one of the steps above reduces it.
[[nodiscard]] bool is_structural(const KeyPath& path);
[[nodiscard]] std::vector<Edit> drop_tables(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_settings(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_expectations(const Scenario& scenario, const Failure& failure);

}  // namespace squall::scenarios
