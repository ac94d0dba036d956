// Which runs a sweep is made of: scenarios times seeds, and the part of them that is this process's.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "sim/scenario/language/scenario.h"

namespace squall::tools {

struct SweepVariant {
  std::string base;      // the name of the scenario that was varied
  std::string settings;  // a JSON object
};

struct SweepScenario {
  scenarios::Scenario scenario;  // as it was when the sweep began
  scenarios::SeedRange seeds;
  std::optional<SweepVariant> variant{};
};

struct SweepJob {
  std::size_t scenario = 0;  // index
  std::uint64_t seed = 0;
};

// Part `index` (from 1) of `count`, which together are everything.
struct Shard {
  std::uint64_t index = 1;
  std::uint64_t count = 1;
};
// "2/8", or "auto/8": the index that Slurm (SLURM_ARRAY_TASK_ID) or Kubernetes (JOB_COMPLETION_INDEX) has given this process.
[[nodiscard]] std::expected<Shard, std::string> parse_shard(const std::string& text);

// The scenarios below folders, in files, or of a name; all shipped ones but the benchmarks if nothing is given. `seeds` in
// place of their own ranges. The error is one line: a sweep with a scenario that cannot be read does not begin.
[[nodiscard]] std::expected<std::vector<SweepScenario>, std::string> sweep_scenarios(const std::vector<std::string>& asked,
                                                                                     std::optional<scenarios::SeedRange> seeds,
                                                                                     std::string_view target);

// Every scenario with its first seed, then every one with its second, …: a sweep that ends early has looked everywhere.
class SweepJobs {
 public:
  SweepJobs(const std::vector<SweepScenario>& scenarios, Shard shard);
  [[nodiscard]] std::optional<SweepJob> next();
  // One scenario's next job in this shard, from `round` on, which it advances. Use either this or `next`.
  [[nodiscard]] std::optional<SweepJob> next_of(std::size_t scenario, std::uint64_t& round) const;
  [[nodiscard]] std::uint64_t total() const { return total_; }

 private:
  [[nodiscard]] std::optional<SweepJob> next_of_all();
  // Runs are dealt out in turn. After so many the same scenarios would go to the same parts again: the turn moves on by one.
  [[nodiscard]] std::uint64_t turns_move_after() const;
  [[nodiscard]] bool is_in_shard(std::uint64_t number) const;

  const std::vector<SweepScenario>& scenarios_;
  Shard shard_;
  std::uint64_t total_ = 0;
  std::uint64_t round_ = 0;
  std::uint64_t rounds_ = 0;
  std::size_t scenario_ = 0;
  std::uint64_t number_ = 0;
};

}  // namespace squall::tools
