// A feature's part of the scenario language. Each feature defines one `FeatureKeys` in sim/features/NAME/keys/.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "sim/scenario/language/key_reference.h"
#include "sim/scenario/language/keys.h"

namespace squall::scenarios {

class ErrorSink;

namespace schema {

namespace fault_rows {
class Faults;
}

// Where a feature's tables are printed. Those after the workloads are read and listed there too, and all others after [swarm].
enum class TablePosition : std::uint8_t { after_cluster, after_topics, after_workloads, after_faults };

// The steps of `check_references`. If two errors have the same place in the file, the user sees that of the earlier step.
enum class ReferenceStage : std::uint8_t { topics, workloads, servers, clusters, clients };

// Every member is optional.
struct FeatureKeys {
  using WorkloadRows = void (*)(Keys& keys, WorkloadSpec& spec);
  using ReferenceCheck = void (*)(const Scenario& scenario, ErrorSink& errors);

  // Its own tables, such as [store].
  TablePosition position = TablePosition::after_cluster;
  void (*read_tables)(Section& document, Scenario& scenario) = nullptr;
  void (*write_tables)(Table& document, Scenario& scenario) = nullptr;
  void (*sample_tables)(Scenario& scenario, const Random& root) = nullptr;
  void (*describe_tables)(std::vector<KeyTable>& tables) = nullptr;

  void (*cluster_rows)(Keys& keys, ClusterSpec& spec) = nullptr;

  // Its part of [[workload]]. The functions are called for workloads of every kind; a row's heading selects the kinds.
  std::span<const WorkloadKindInfo> workload_kinds{};
  std::span<const Heading> workload_headings{};
  WorkloadRows identity_rows = nullptr;  // after `name`
  WorkloadRows load_rows = nullptr;      // before `clients` and the other common keys
  WorkloadRows workload_rows = nullptr;  // after them
  WorkloadRows client_rows = nullptr;    // after the keys of the client library
  std::string_view group_protocol{};     // a further value of `protocol`: the feature runs such members itself
  // Why the workload's other keys rule out `key`; empty if they do not.
  std::string_view (*key_conflict)(const Section& workload, KeyName key) = nullptr;
  void (*validate_workload)(Section& section, WorkloadSpec& workload) = nullptr;
  // Reads a [[workload]] that has none of the common keys. Returns false if the table is not the feature's.
  bool (*read_own_workload)(Section& section, Scenario& scenario) = nullptr;

  void (*add_faults)(fault_rows::Faults& faults) = nullptr;

  // Rules that involve several tables. `check_references` also runs when a fault is added to a running cluster.
  ReferenceStage stage = ReferenceStage::servers;
  ReferenceCheck check_references = nullptr;
  ReferenceCheck check_file = nullptr;  // runs last, and only when a scenario is parsed

  [[nodiscard]] bool is_read_before_faults() const { return position == TablePosition::after_workloads; }
};

// Defined in sim/runner/keys/feature_list.cc, so that this folder includes no feature.
[[nodiscard]] std::span<const FeatureKeys* const> all_feature_keys();
[[nodiscard]] bool is_feature_protocol(const Value& protocol);

// Adds the sections of the reference for one table.
void describe_rows(std::vector<KeyTable>& tables, const Keys& keys);
template <class Spec>
void describe_keys(std::vector<KeyTable>& tables, Keys (*rows_of)(Spec&)) {
  Spec spec;
  describe_rows(tables, rows_of(spec));
}

}  // namespace schema
}  // namespace squall::scenarios
