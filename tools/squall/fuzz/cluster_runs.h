// The cluster runs of `squall fuzz`: a scenario for each seed and, with feedback, a corpus and runs derived from earlier ones.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/search/feedback/corpus.h"
#include "sim/search/feedback/distiller.h"
#include "sim/search/feedback/feature_time.h"
#include "tools/squall/fuzz/component_runs.h"

namespace squall::tools {

struct ClusterSearch {
  std::string_view focus;
  ShardSeeds seeds;
  bool has_budget = false;  // without one, the sweep is expected to run all seeds
  bool mutates = false;
  bool divides_time = false;  // between the features
  std::vector<generator::Recipe> corpus{};
  std::vector<std::string> omitted{};  // as in a recipe
  Distiller* distiller = nullptr;      // gets the runs that passed
};

class ClusterRuns final : public RunSource {
 public:
  explicit ClusterRuns(ClusterSearch search);

  [[nodiscard]] std::expected<std::optional<PlannedRun>, std::string> next(const CoverageCounts& counts) override;
  void ended(const PlannedRun& run, const RunFeedback& feedback) override;
  [[nodiscard]] std::optional<std::uint64_t> total() const override;
  // The corpus entries that were not started, did not end or pass, or were in the database.
  [[nodiscard]] std::vector<generator::Recipe> unmeasured_corpus() const;

 private:
  enum Origin : std::uint8_t { fresh, stored, mutated };
  struct Running {
    Origin origin;
    std::size_t entry;  // in the corpus, if it is stored
    generator::Recipe recipe;
  };

  [[nodiscard]] Origin next_origin();
  [[nodiscard]] generator::Recipe next_recipe(Origin origin, const CoverageCounts& counts);

  ClusterSearch search_;
  std::vector<std::string> names_;
  Random random_;
  Corpus found_;
  FeatureTime feature_time_;
  std::array<std::uint64_t, 3> cost_per_share_{};  // by origin
  std::map<std::uint64_t, Running> running_;       // by ticket
  std::vector<bool> is_measured_;                  // by corpus entry
  std::uint64_t tickets_ = 0;
  std::uint64_t seeds_used_ = 0;
  std::size_t entries_used_ = 0;
  std::uint64_t measured_runs_ = 0;
};

}  // namespace squall::tools
