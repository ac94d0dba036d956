// Generates scenarios for servers that are unmodified programs (docs/reference/server-programs.md). The features are those of
// `generate`, on a small cluster, and without the parts that the target rejects.
#pragma once

#include <array>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "sim/runner/generator/generator.h"
#include "sim/runner/generator/kafka_releases.h"
#include "sim/scenario/language/scenario.h"

namespace squall::generator {

struct Draft;

// The values of `Recipe::required` that it supports.
inline constexpr auto program_feature_names =
    std::to_array<std::string_view>({"all", "replication", "quorum", "groups", "transactions", "compaction", "zookeeper",
                                     "security", "tiered", "share", "upgrade"});

class ProgramGenerator {
 public:
  using TargetCheck = std::function<std::expected<void, scenarios::LanguageError>(const scenarios::Scenario&)>;

  // `check` rejects what the target cannot run. With a `kafka` release, values are within its limits, and restarts are few.
  ProgramGenerator(TargetCheck check, KafkaRelease kafka);

  // Whether the target can run the scenarios of one of `program_feature_names`.
  [[nodiscard]] bool supports(std::string_view feature);
  // Whether a search without a focus includes the feature.
  [[nodiscard]] bool draws_unasked(std::string_view feature, const Recipe& recipe);
  // The text names programs only for an upgrade. The error is a rejection that removing faults and settings does not resolve.
  // Most seeds get `episodes` episodes, and a lower number only leaves out the last ones. The other seeds get one fault phase
  // on a cluster that has just started, and so do all with 0.
  [[nodiscard]] std::expected<GeneratedScenario, std::string> generate(const Recipe& recipe, std::int64_t episodes);

 private:
  [[nodiscard]] std::optional<scenarios::LanguageError> rejection_of(const std::string& text) const;
  // The storage plug-in for "tiered", or the earlier releases for "upgrade".
  [[nodiscard]] bool can_download(std::string_view feature);
  [[nodiscard]] std::string_view sample_feature(const Recipe& recipe, const Choices& choices);
  // Returns the release whose features the cluster starts with.
  [[nodiscard]] std::string add_cluster(Draft& draft, const Recipe& recipe, bool has_episodes, const Choices& choices) const;
  void remove_rejected_transitions(Draft& draft);
  void remove_rejected_actions(Draft& draft, const Choices& choices);
  [[nodiscard]] std::expected<void, std::string> remove_rejected_parts(scenarios::Table& document) const;
  [[nodiscard]] std::expected<void, std::string> add_episodes(Draft& draft, std::int64_t count, const Choices& choices) const;

  TargetCheck check_;
  KafkaRelease kafka_;
  bool for_kafka_ = !kafka_.name.empty();
  bool has_zookeeper_;
  bool has_dynamic_voters_;
  bool has_new_protocols_;
  std::map<std::string, bool> accepted_;  // by the name of an action or a download, or the text of a trigger
};

}  // namespace squall::generator
