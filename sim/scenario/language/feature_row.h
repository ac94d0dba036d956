// The one registration of a feature of the harness. sim/runner/feature_rows.cc lists the rows.
#pragma once

#include <memory>
#include <span>
#include <string_view>

namespace squall::generator {
class Choices;
struct Draft;
}  // namespace squall::generator

namespace squall::scenarios {

class ClusterRun;
class HistoryChecks;
class ImpactMeter;

namespace schema {
struct FeatureKeys;
}

struct FeatureSetup {
  ClusterRun& run;
  ImpactMeter& impact;
  HistoryChecks& records;
};

// Checks and waiver rules register themselves where they are declared.
struct FeatureRow {
  std::string_view name;
  const schema::FeatureKeys* keys = nullptr;
  // Registers the feature's workloads, hooks and report section with one cluster. The result lives as long as the run.
  std::shared_ptr<void> (*start)(const FeatureSetup& setup) = nullptr;
  // Optional. With it, `name` is a value of `squall fuzz --focus`.
  void (*generate)(generator::Draft& draft, const generator::Choices& choices) = nullptr;
  // Scenarios with that focus then use KRaft, and have timers that leave a coordinator enough time.
  bool has_kraft_coordinator = false;
};

[[nodiscard]] std::span<const FeatureRow* const> feature_rows();

}  // namespace squall::scenarios
