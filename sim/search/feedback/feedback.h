// What a run covered, and how much of that no earlier run did.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "sim/runner/reached_state.h"

namespace squall::tools {

struct CoveredItem {
  enum class Kind : char {
    probe = 'p',
    probe_count = 'c',  // a probe was hit a few times, or often
    block = 'b',        // a counter of an instrumented build
    state = 's',        // see sim/runner/abstract_state.h
  };

  Kind kind = Kind::state;
  std::uint64_t number = 0;  // for a probe, its index in `reached_points`

  [[nodiscard]] std::uint64_t key() const { return (number << 8U) | static_cast<unsigned char>(kind); }
  // A probe is worth most, because there are far fewer.
  [[nodiscard]] std::uint64_t worth() const;
};

struct RunCoverage {
  std::vector<CoveredItem> items{};
  std::uint64_t steps = 0;  // of the simulation

  // In steps, with the set-up and the report. Unlike CPU time, it is the same on every machine.
  [[nodiscard]] std::uint64_t cost() const { return steps + 5000; }
};

// In the process of a run.
class CoverageRecorder {
 public:
  void state(const scenarios::ReachedState& state);
  void ended(std::uint64_t steps) { steps_ = steps; }
  // One line for the parent process. It includes the probes that the run reached.
  [[nodiscard]] std::string line(const std::vector<std::uint64_t>& blocks) const;

 private:
  std::set<std::uint64_t> states_;
  std::uint64_t steps_ = 0;
};

// Removes the recorder's lines from the output of a run's process, and returns what they say.
[[nodiscard]] RunCoverage take_coverage(std::string& output);

// The number of runs that covered each item.
class CoverageCounts {
 public:
  // Counts a run, and returns the items that it was the first to cover.
  std::vector<CoveredItem> add(const RunCoverage& run);
  [[nodiscard]] std::uint64_t runs_with(const CoveredItem& item) const;
  [[nodiscard]] std::uint64_t states() const { return states_; }

 private:
  std::unordered_map<std::uint64_t, std::uint64_t> counts_;
  std::uint64_t states_ = 0;
};

}  // namespace squall::tools
