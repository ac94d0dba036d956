// The smallest scenario that still fails the same check, as far as it is found in the time that there is.
//
// The search first makes the edits that leave the failing run as it is. When it stalls, it measures how often the failure
// reproduces (retry.h). It always tries the chunk of edits with the highest expected gain (necessity.h), until every edit that
// is left probably removes the failure. Apart from the time limit, the result does not depend on the number of cores.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "sim/scenario/language/scenario.h"
#include "sim/search/shrink/failure.h"

namespace squall::scenarios {

struct Trial {
  Scenario scenario;
  std::uint64_t seed = 0;
  std::optional<Duration> until;  // the virtual time at which the run stops
};

// Runs scenarios; how, and on how many cores, is its own business.
class Trials {
 public:
  virtual ~Trials() = default;
  enum class Wanted : std::uint8_t { first, all };
  // For each trial, its failure if that is the same as `like`. With Wanted::first, the trials after the first failure need not
  // run.
  [[nodiscard]] virtual std::vector<std::optional<Failure>> run(const std::vector<Trial>& trials, const Failure& like,
                                                                Wanted wanted) = 0;
  // How many trials keep all cores busy.
  [[nodiscard]] virtual std::size_t batch_size() const = 0;
  // The share of the budget that is used. At 1 nothing runs any more, and what has been found is the result.
  [[nodiscard]] virtual double spent() const = 0;
  // The share of the budget that this wall time is.
  [[nodiscard]] virtual double share_of(double /*seconds*/) const { return 0; }
  // How many trials have ended without a verdict so far, for example because their process was killed.
  [[nodiscard]] virtual std::size_t undecided() const { return 0; }
};

struct Shrunk {
  Scenario scenario;
  Failure failure;                // of a run of `scenario`
  bool complete = false;          // nothing more was found to leave out; else the time was over
  bool needs_each_fault = false;  // a run without each has passed; only few_runs.h tests that
};

// `failure` is of a run of `scenario`. `on_step` is called with what is tried next; it may be empty.
[[nodiscard]] Shrunk shrink(Scenario scenario, Failure failure, Trials& trials,
                            const std::function<void(std::string_view, const Shrunk&)>& on_step);

// What it takes to read a scenario.
struct Size {
  std::size_t lines = 0;  // of its text, without empty ones
  std::size_t lines_of_faults_and_workloads = 0;
  std::int64_t nodes = 0;      // servers and clients
  std::size_t operations = 0;  // of a [component]
};
[[nodiscard]] Size size_of(const Scenario& scenario, std::uint64_t seed);

}  // namespace squall::scenarios
