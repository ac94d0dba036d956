// The parts of the parser, one per kind of table.
#pragma once

#include "sim/scenario/language/document.h"
#include "sim/scenario/language/keys.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

inline constexpr std::array<std::string_view, 3> group_protocol_names{"eager", "cooperative", "consumer"};

// Returns whether the document has the table.
template <class Spec>
bool read_table(Section& document, std::string_view key, Spec& into) {
  const toml::table* table = document.table(key);
  if (table != nullptr) schema::keys_of(into).read(Section{*table, std::string{key}, document.errors()});
  return table != nullptr;
}

// Rejects everything that only a cluster uses.
void check_component_scenario(Section& document, const Scenario& scenario);
void parse_costs(Section& owner, std::string_view key, ConfigEntries& costs);
[[nodiscard]] std::size_t byte_offset_of(std::string_view text, toml::source_position position);
[[nodiscard]] ConfigEntries parse_config(Section& owner, std::string_view name, KeyPlaces* places);
// Reports the keys of the config table `name` that the harness sets itself.
void refuse_own_keys(Section& section, std::string_view name, const KeyPlaces& places);
[[nodiscard]] KeyPlaces key_places(const Section& section);

// parse_workload.cc, workload_keys.cc
[[nodiscard]] WorkloadSpec parse_workload(Section section);
[[nodiscard]] ClientProfile parse_client_profile(Section& section);
[[nodiscard]] std::string default_workload_name(const WorkloadSpec& workload);
[[nodiscard]] bool has_workload_key(WorkloadKind kind, std::string_view name);
[[nodiscard]] bool needs_group(std::string_view key);  // of a consumer
[[nodiscard]] bool needs_input(std::string_view key);  // of a `transactions` workload

// fault_keys.cc, parse_step.cc
[[nodiscard]] FaultSpec parse_fault(Section section);
[[nodiscard]] Table action_table(const FaultSpec& fault);
// Under `squall serve`, a `request_delay` without `node` applies to all nodes that usually send its API.
void apply_served_defaults(FaultSpec& fault);
void parse_step(Section& section, FaultSpec& into);
[[nodiscard]] Table step_table(const StepSpec& step);
[[nodiscard]] std::int64_t parse_rack(Section& section);  // 0: none
void write_rack(Table& out, std::int64_t rack);

// expect_keys.cc: reports bounds that the rest of the scenario leaves without meaning.
void check_impact_bounds(Section expect, const Scenario& scenario);

// security_keys.cc, store_keys.cc
void check_security_references(const Scenario& scenario, ErrorSink& errors);
void check_store_references(const Scenario& scenario, ErrorSink& errors);

// application_keys.cc, application_references.cc
[[nodiscard]] CommandWords parse_command_words(Section& section, std::string_view key);  // empty if the key is absent
[[nodiscard]] Variables parse_variables(Section& section, std::string_view key);
void write_variables(Table& out, std::string_view key, const Variables& variables);
void check_application_references(const Scenario& scenario, ErrorSink& errors);

// feed_keys.cc, outcome_keys.cc
void check_feed_references(const Scenario& scenario, ErrorSink& errors);
void check_outcome_references(const Scenario& scenario, ErrorSink& errors);

// preload_references.cc
void check_preload_references(const Scenario& scenario, ErrorSink& errors);

// link_keys.cc
[[nodiscard]] std::optional<LinkSpec> parse_link(Section& document);
void check_link_references(const Scenario& scenario, ErrorSink& errors);

// parse_load.cc
[[nodiscard]] std::int64_t mean_record_size(const Value& size);
void parse_producer_rate(Section& section, WorkloadSpec& into);  // needs `record_size`
void parse_partition_work(Section& section, WorkloadSpec& into);

// transaction_references.cc
void check_transaction_references(const Scenario& scenario, ErrorSink& errors);

// step_references.cc: racks, brokers, partitions and times that operator steps and workloads refer to.
void check_step_references(const Scenario& scenario, ErrorSink& errors);

// What is only seen when the whole file is: names that refer to each other.
void check_references(Scenario& scenario, ErrorSink& errors);

}  // namespace squall::scenarios
