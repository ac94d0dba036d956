// The runs of `squall fuzz --target`: one generated scenario for each seed. Programs report no coverage to steer by.
#pragma once

#include <expected>
#include <string>

#include "sim/runner/generator/program_generator.h"
#include "sim/targets/process/target_choice.h"
#include "tools/squall/fuzz/component_runs.h"
#include "tools/squall/fuzz/fuzz.h"

namespace squall::tools {

// Generates what both `--target` and `--against` accept.
class ProgramScenarios {
 public:
  // Rejects the options that need the simulator. `recipe` has all but the seeds.
  [[nodiscard]] static std::expected<ProgramScenarios, std::string> create(const FuzzArguments& arguments,
                                                                           generator::Recipe recipe);

  [[nodiscard]] std::expected<generator::GeneratedScenario, std::string> generate(std::uint64_t seed);
  [[nodiscard]] const scenarios::TargetChoice& target() const { return target_; }

 private:
  ProgramScenarios(const scenarios::TargetChoice& target, const scenarios::TargetChoice& baseline, generator::Recipe recipe);

  scenarios::TargetChoice target_;
  generator::ProgramGenerator generator_;
  generator::Recipe recipe_;
};

class ProgramSearch final : public RunSource {
 public:
  ProgramSearch(ProgramScenarios& source, ShardSeeds seeds, bool has_budget)
      : source_{source}, seeds_{seeds}, has_budget_{has_budget} {}

  [[nodiscard]] std::expected<std::optional<PlannedRun>, std::string> next(const CoverageCounts& counts) override;
  void ended(const PlannedRun& /*run*/, const RunFeedback& /*feedback*/) override {}
  [[nodiscard]] std::optional<std::uint64_t> total() const override {
    return has_budget_ ? std::nullopt : std::optional{seeds_.count};
  }

 private:
  ProgramScenarios& source_;
  ShardSeeds seeds_;
  bool has_budget_;
  std::uint64_t seeds_used_ = 0;
};

}  // namespace squall::tools
