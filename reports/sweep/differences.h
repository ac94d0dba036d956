// The differences between runs on a target and runs of the same scenarios on a baseline (`--against`).
//
// Each kind of difference is a trait that a run has or lacks. If both sides behave alike, the target's run is as likely to have
// it as any other run of its scenario. That gives an exact test over all scenarios, a stratified Fisher test.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/json.h"

namespace squall::reports {

// The part of a run's JSON report that is compared. `errors` is from `ErrorCensus`, or null.
[[nodiscard]] Json compared_outcome(JsonView report, JsonView errors, const std::string& command);

class Differences {
 public:
  Differences(std::string target, std::string baseline) : target_{std::move(target)}, baseline_{std::move(baseline)} {}

  // The outcomes of one scenario, that of the target first.
  void add(const std::vector<JsonView>& outcomes);
  [[nodiscard]] Json to_json() const;
  [[nodiscard]] std::string to_text() const;

 private:
  struct Observation {
    bool has_trait = false;
    std::string value;
  };
  using Observations = std::vector<std::optional<Observation>>;  // by run; empty where it was not measured

  struct Example {
    double contrast = 0;  // the share of the baseline's runs that differ from the target's
    Json sides;
  };
  struct Trait {
    std::int64_t scenarios = 0;  // in which some run has it
    std::int64_t on_target = 0;
    double on_baseline = 0;  // the mean over its seeds
    std::int64_t only_target = 0;
    std::int64_t only_baseline = 0;
    std::vector<double> chances{1};  // of each value of `on_target`, if both sides behave alike
    std::vector<Example> of_excess;
    std::vector<Example> of_lack;

    [[nodiscard]] double p_value() const;
  };
  using TraitKey = std::pair<std::string, std::string>;  // the kind, and a description

  void add_verdicts(const std::vector<JsonView>& outcomes);
  void add_losses(const std::vector<JsonView>& outcomes);
  void add_outages(const std::vector<JsonView>& outcomes, const char* key, const std::string& name);
  void add_errors(const std::vector<JsonView>& outcomes);
  void add_trait(const TraitKey& key, const std::vector<JsonView>& outcomes, const Observations& seen);

  std::string target_;
  std::string baseline_;
  std::int64_t compared_ = 0;
  std::int64_t verdict_only_ = 0;  // of those, because a side did not reach its end
  std::int64_t not_compared_ = 0;
  std::map<TraitKey, Trait> traits_;
};

}  // namespace squall::reports
