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
#include "sim/scenario/language/scenario.h"

namespace squall::generator {

struct Draft;

// The values of `Recipe::required` that it supports.
inline constexpr auto program_feature_names =
    std::to_array<std::string_view>({"all", "replication", "quorum", "groups", "transactions", "compaction", "zookeeper"});

class ProgramGenerator {
 public:
  using TargetCheck = std::function<std::expected<void, scenarios::LanguageError>(const scenarios::Scenario&)>;

  // `check` rejects what the target cannot run. With `for_kafka`, values are within Kafka's limits, and restarts are few.
  ProgramGenerator(TargetCheck check, bool for_kafka);

  [[nodiscard]] bool has_zookeeper() const { return has_zookeeper_; }
  // The text names no program. The error is a rejection that removing faults and settings does not resolve.
  // Most seeds get `episodes` episodes, and a lower number only leaves out the last ones. The other seeds get one fault phase
  // on a cluster that has just started, and so do all with 0.
  [[nodiscard]] std::expected<GeneratedScenario, std::string> generate(const Recipe& recipe, std::int64_t episodes);

 private:
  [[nodiscard]] std::optional<scenarios::LanguageError> rejection_of(const std::string& text) const;
  void remove_rejected_transitions(Draft& draft);
  void remove_rejected_actions(Draft& draft, const Choices& choices);
  [[nodiscard]] std::expected<void, std::string> remove_rejected_parts(scenarios::Table& document) const;
  [[nodiscard]] std::expected<void, std::string> add_episodes(Draft& draft, std::int64_t count, const Choices& choices) const;

  TargetCheck check_;
  bool for_kafka_;
  bool has_zookeeper_;
  bool has_new_protocols_;
  std::map<std::string, bool> accepted_;  // by the name of an action, or the text of a trigger
};

}  // namespace squall::generator
