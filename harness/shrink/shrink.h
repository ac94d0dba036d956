// The smallest scenario that still fails the same check, as far as it is found in the time that there is.
//
// Delta debugging: each step of edits.h is repeated while it makes the scenario smaller, and all of them until none does. What
// is changed is another run, so each candidate is tried with more than one seed once one seed leads no further.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "harness/language/scenario.h"
#include "harness/shrink/failure.h"

namespace squall::scenarios {

// Runs scenarios; how, and on how many cores, is its own business.
class Trials {
 public:
  virtual ~Trials() = default;
  struct Hit {
    std::size_t candidate = 0;
    Failure failure;
  };
  // The first of `candidates` that fails as `wanted` did: with the seed of `wanted`, then with the next of `seeds` seeds.
  [[nodiscard]] virtual std::optional<Hit> first_to_fail(const std::vector<Scenario>& candidates, const Failure& wanted,
                                                         std::size_t seeds) = 0;
  // The failure like `wanted` that comes soonest, among the runs with so many other seeds; nothing if none comes sooner.
  [[nodiscard]] virtual std::optional<Failure> sooner(const Scenario& scenario, const Failure& wanted, std::size_t seeds) = 0;
  // No more runs: what has been found is the result.
  [[nodiscard]] virtual bool over() const = 0;
};

struct Shrunk {
  Scenario scenario;
  Failure failure;        // of a run of `scenario`
  bool complete = false;  // nothing more was found to leave out; else the time was over
};

// `failure` is of a run of `scenario`. `on_step` is called with what is tried next; it may be empty.
[[nodiscard]] Shrunk shrink(Scenario scenario, Failure failure, Trials& trials,
                            const std::function<void(std::string_view, const Shrunk&)>& on_step);

// What it takes to read a scenario.
struct Size {
  std::size_t lines = 0;  // of its text, without empty ones
  std::size_t lines_of_faults_and_workloads = 0;
  std::int64_t nodes = 0;  // servers and clients
};
[[nodiscard]] Size size_of(const Scenario& scenario, std::uint64_t seed);

}  // namespace squall::scenarios
