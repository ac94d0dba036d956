// How a scenario is made smaller: steps, each a list of edits of one kind. Pure: whether what comes out still fails is for
// others to find out.
#pragma once

#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "harness/language/scenario.h"
#include "harness/shrink/failure.h"

namespace squall::scenarios {

using Edit = std::function<void(Scenario&)>;

struct Step {
  std::string_view name;  // what it does, for those who watch
  // Edits that go together are tried all at once, then in halves, in quarters, …, and one by one; others only one by one.
  bool together = true;
  // `failure` is of a run of `scenario`. An edit may rely on the order of the lists in it: where several are made, the last is
  // first.
  std::vector<Edit> (*edits)(const Scenario& scenario, const Failure& failure) = nullptr;
  // What a correct cluster gives may become less by it: a cluster of three goes on without one, a cluster of one does not. A
  // bound of [expect] holds for the cluster, the clients and the pauses that it was written for, so where one was missed the
  // step is left out.
  bool may_ask_more = false;
};

// In the order in which they are worth trying: what makes the runs cheaper goes first.
[[nodiscard]] std::span<const Step> shrink_steps();

// What the edits of `step` make of `scenario`, the boldest first: only what the parser takes, and nothing twice.
[[nodiscard]] std::vector<Scenario> candidates(const Step& step, const Scenario& scenario, const Failure& failure);

// ---- the edits of each step ----
[[nodiscard]] std::vector<Edit> write_draws_down(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> write_firings_down(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> end_sooner(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_faults(const Scenario& scenario, const Failure& failure);
// A second between the begin and the first fault, and between two faults.
[[nodiscard]] std::vector<Edit> wait_less(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> halve_faults(const Scenario& scenario, const Failure& failure);
// To whole multiples of so many nanoseconds.
template <std::int64_t Unit>
[[nodiscard]] std::vector<Edit> round_times(const Scenario& scenario, const Failure& failure);

[[nodiscard]] std::vector<Edit> drop_workloads(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_topics(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_nodes(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_replicas(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> slow_down(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_operations(const Scenario& scenario, const Failure& failure);

[[nodiscard]] std::vector<Edit> drop_settings(const Scenario& scenario, const Failure& failure);
[[nodiscard]] std::vector<Edit> drop_expectations(const Scenario& scenario, const Failure& failure);

}  // namespace squall::scenarios
