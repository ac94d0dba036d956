// What a run covered, and how much of that no earlier run did.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/time.h"

namespace squall::tools {

// A coverage probe with the magnitude of its count, or an abstract cluster state (harness/runner/abstract_state.h).
struct CoveredItem {
  std::uint64_t key = 0;
  std::optional<Duration> at{};  // a state's first occurrence since the start of the workloads; a probe has no time

  // A probe is worth more, because there are far fewer.
  [[nodiscard]] std::uint64_t worth() const { return at ? 1 : 20; }
};

struct RunCoverage {
  std::vector<CoveredItem> items;
  std::uint64_t steps = 0;  // of the simulation: a measure of cost that is the same on every machine
};

// In the process of a run.
class CoverageRecorder {
 public:
  void state(std::uint64_t key, Duration at) { states_.try_emplace(key, at); }
  void ended(std::uint64_t steps) { steps_ = steps; }
  // One line for the parent process. It includes the probes that the run reached.
  [[nodiscard]] std::string line() const;

 private:
  std::map<std::uint64_t, Duration> states_;
  std::uint64_t steps_ = 0;
};

// Removes the recorder's lines from the output of a run's process, and returns what they say.
[[nodiscard]] RunCoverage take_coverage(std::string& output);

// The number of runs that covered each item.
class CoverageCounts {
 public:
  // Counts a run, and returns the items that it was the first to cover.
  std::vector<CoveredItem> add(const RunCoverage& run);
  [[nodiscard]] std::uint64_t runs_with(std::uint64_t key) const { return counts_.at(key); }
  [[nodiscard]] std::uint64_t states() const { return states_; }

 private:
  std::unordered_map<std::uint64_t, std::uint64_t> counts_;
  std::uint64_t states_ = 0;
};

}  // namespace squall::tools
