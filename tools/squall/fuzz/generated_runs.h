// The runs of `squall fuzz`: one generated scenario per seed and, with feedback, mutations of those that covered something new.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "harness/search/feedback/corpus.h"
#include "tools/squall/sweep/run_source.h"
#include "tools/squall/sweep/sweep_jobs.h"

namespace squall::tools {

class GeneratedRuns final : public RunSource {
 public:
  // Without a budget, the sweep is expected to run all seeds.
  GeneratedRuns(std::string_view required, scenarios::SeedRange seeds, Shard shard, bool feedback, bool has_budget);

  [[nodiscard]] std::expected<std::optional<PlannedRun>, std::string> next(const CoverageCounts& counts) override;
  void ended(const PlannedRun& run, const RunFeedback& feedback) override;
  [[nodiscard]] std::optional<std::uint64_t> total() const override;

 private:
  struct Running {
    generator::Recipe recipe;
    bool mutated = false;
  };
  [[nodiscard]] bool prefers_mutation() const;

  std::vector<std::string> names_;
  std::string_view required_;
  std::uint64_t next_seed_;
  std::uint64_t stride_;
  std::uint64_t seeds_total_ = 0;  // of this shard
  std::uint64_t seeds_used_ = 0;
  bool feedback_;
  bool has_budget_;
  Random random_;
  Corpus corpus_;
  std::map<std::uint64_t, Running> running_;  // by ticket
  std::uint64_t tickets_ = 0;
  std::uint64_t fresh_runs_ = 0;  // that ended
  std::uint64_t fresh_steps_ = 0;
  std::uint64_t mutated_steps_ = 0;
};

}  // namespace squall::tools
