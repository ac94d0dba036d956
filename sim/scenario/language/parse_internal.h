// The parts of the parser, one per kind of table.
#pragma once

#include "sim/scenario/language/document.h"
#include "sim/scenario/language/feature_keys.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// Returns whether the document has the table.
bool read_table(Section& document, std::string_view key, const schema::Keys& keys);
// The elements of the array of tables `key`.
[[nodiscard]] std::vector<Section> sections_of(Section& document, std::string_view key);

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
[[nodiscard]] bool workload_key_needs(std::string_view name, std::string_view other);  // see `Heading::needs`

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

// preload_references.cc
void check_preload_references(const Scenario& scenario, ErrorSink& errors);

// step_references.cc: racks, brokers, partitions and times that operator steps and workloads refer to.
void check_step_references(const Scenario& scenario, ErrorSink& errors);

// What is only seen when the whole file is: names that refer to each other.
void check_references(Scenario& scenario, ErrorSink& errors);

}  // namespace squall::scenarios
