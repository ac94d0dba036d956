// The parts of the parser, one per kind of table.
#pragma once

#include "harness/scenario/language/document.h"
#include "harness/scenario/language/scenario.h"

namespace squall::scenarios {

inline constexpr std::array<std::string_view, 5> codec_names{"none", "gzip", "snappy", "lz4", "zstd"};

[[nodiscard]] ConfigEntries parse_costs(Section& owner);
[[nodiscard]] std::size_t byte_offset_of(std::string_view text, toml::source_position position);
void parse_cluster(Section section, ClusterSpec& into);
[[nodiscard]] TopicSpec parse_topic(Section section);
[[nodiscard]] WorkloadSpec parse_workload(Section section);
[[nodiscard]] FaultSpec parse_fault(Section section);
// Under `squall serve`, a `request_delay` without `node` applies to all nodes that usually send its API.
void apply_served_defaults(FaultSpec& fault);
[[nodiscard]] SwarmSpec parse_swarm(Section section);
[[nodiscard]] MigrationSpec parse_migration(Section section);
void parse_expect(Section section, ExpectSpec& into);
void parse_run(Section section, RunSpec& into);
[[nodiscard]] ConfigEntries parse_config(Section& owner, std::string_view key,
                                         std::vector<std::pair<std::string, Place>>* places);

// Reports the keys of the config table `name` that the harness sets itself.
void refuse_own_keys(Section& section, std::string_view name, const KeyPlaces& places);
[[nodiscard]] KeyPlaces key_places(const Section& section);

// client_profile.cc
[[nodiscard]] ClientProfile parse_client_profile(Section& section);
void parse_client(Section& section, WorkloadSpec& into);      // before all other settings, whose defaults it changes
void check_client(Section& section, WorkloadSpec& workload);  // after them

// parse_step.cc
void parse_step(Section& section, FaultSpec& into);
[[nodiscard]] std::int64_t parse_rack(Section& section);  // 0: none

// parse_security.cc
[[nodiscard]] SecuritySpec parse_security(Section section);
void parse_user(Section& section, WorkloadSpec& into);
void check_security_references(const Scenario& scenario, ErrorSink& errors);

// parse_store.cc
[[nodiscard]] StoreSpec parse_store(Section section);
void check_store_references(const Scenario& scenario, ErrorSink& errors);

// preload_references.cc
void check_preload_references(const Scenario& scenario, ErrorSink& errors);

// parse_link.cc
[[nodiscard]] std::optional<LinkSpec> parse_link(Section& document);
void check_link_references(const Scenario& scenario, ErrorSink& errors);

// parse_load.cc
[[nodiscard]] std::int64_t mean_record_size(const Value& size);
void parse_producer_rate(Section& section, WorkloadSpec& into);  // needs `record_size`
void parse_partition_work(Section& section, WorkloadSpec& into);

// parse_transactions.cc
void parse_transactions(Section& section, WorkloadSpec& into);
void check_transaction_references(const Scenario& scenario, ErrorSink& errors);

// step_references.cc: racks, brokers, partitions and times that operator steps and workloads refer to.
void check_step_references(const Scenario& scenario, ErrorSink& errors);

// What is only seen when the whole file is: names that refer to each other.
void check_references(Scenario& scenario, ErrorSink& errors);

}  // namespace squall::scenarios
