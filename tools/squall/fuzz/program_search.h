// The runs of `squall fuzz --target`: one generated scenario for each seed.
#pragma once

#include <chrono>
#include <expected>
#include <string>

#include "sim/runner/generator/program_generator.h"
#include "sim/targets/process/target_choice.h"
#include "tools/squall/fuzz/component_runs.h"
#include "tools/squall/fuzz/fuzz.h"
#include "tools/squall/fuzz/program_feature_time.h"
#include "tools/squall/sweep/sweep_loop.h"

namespace squall::tools {

// Generates what both `--target` and `--against` accept.
class ProgramScenarios {
 public:
  // Rejects the options that need the simulator. `recipe` has all but the seeds.
  [[nodiscard]] static std::expected<ProgramScenarios, std::string> create(const FuzzArguments& arguments,
                                                                           generator::Recipe recipe);

  // The scenario has fewer episodes if all of them might take longer than `time_left`. `feature` replaces the focus.
  [[nodiscard]] std::expected<generator::GeneratedScenario, std::string> generate(
      std::uint64_t seed, std::chrono::duration<double> time_left = std::chrono::days{1}, std::string_view feature = {});
  // The features that a search without a focus can choose from.
  [[nodiscard]] std::vector<std::string_view> features();
  [[nodiscard]] const scenarios::TargetChoice& target() const { return target_; }

 private:
  ProgramScenarios(const scenarios::TargetChoice& target, const scenarios::TargetChoice& baseline, generator::Recipe recipe);

  scenarios::TargetChoice target_;
  generator::ProgramGenerator generator_;
  generator::Recipe recipe_;
};

class ProgramSearch final : public RunSource {
 public:
  ProgramSearch(ProgramScenarios& source, ShardSeeds seeds, const SweepSettings& settings, bool divides_time = false)
      : source_{source}, seeds_{seeds}, settings_{settings} {
    if (divides_time) feature_time_.emplace(source.features());
  }

  [[nodiscard]] std::expected<std::optional<PlannedRun>, std::string> next(const CoverageCounts& counts) override;
  void ended(const PlannedRun& run, const RunFeedback& feedback) override;
  [[nodiscard]] std::optional<std::uint64_t> total() const override {
    return settings_.has_budget() ? std::nullopt : std::optional{seeds_.count};
  }

 private:
  ProgramScenarios& source_;
  ShardSeeds seeds_;
  const SweepSettings& settings_;
  std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  std::uint64_t seeds_used_ = 0;
  std::chrono::duration<double> reserved_{};
  std::optional<ProgramFeatureTime> feature_time_;
};

}  // namespace squall::tools
