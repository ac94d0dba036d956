// The parts of a generated scenario that belong to no single feature.
#pragma once

#include "sim/runner/generator/generator.h"
#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_topology(Draft& draft, const Choices& choices);
void add_broker_settings(Draft& draft, const Choices& choices);
void add_topics(Draft& draft, const Choices& choices);
void add_fault_patterns(Draft& draft, const Choices& choices);
void add_stale_epoch_patterns(Draft& draft, const Choices& choices);
void add_held_messages(Draft& draft, const Choices& choices);
void add_operator_steps(Draft& draft, const Choices& choices);
// Call it after `add_faults`: it adds partitions or loses a broker only where the other faults permit that.
void add_lasting_changes(Draft& draft, const Choices& choices);
void add_dense_load(Draft& draft, const Choices& choices);
void add_client_options(Draft& draft, const Choices& choices);
void add_free_settings(Draft& draft, const Choices& choices);
void add_hardware_settings(Draft& draft, const Choices& choices);
void add_large_load(Draft& draft, const Choices& choices);
void end_load_on_hard_disks(Draft& draft);
void add_existing_data(Draft& draft, const Choices& choices);

// `name` is in the list of generator.cc, and `choices` are those of the whole recipe.
void add_feature(std::string_view name, Draft& draft, const Choices& choices);
[[nodiscard]] GeneratedScenario finish_scenario(Draft& draft, const Recipe& recipe);

// For Apache Kafka. Call the first before `add_faults`, and the others after it.
void fit_workloads_to_kafka(Draft& draft);
void fit_settings_to_kafka(Draft& draft);
// Turns all but the first few faults that restart a server into pauses.
void limit_restarts(const Draft& draft, std::vector<Table>& faults, const Choices& choices);

// A migration takes no operator steps, and a step must finish within a fixed time after the heal.
[[nodiscard]] inline bool allows_steps(const Draft& draft) {
  return draft.mode != Mode::migration && draft.unit <= std::chrono::seconds{2};
}

// Call it last, so that the rest of the scenario stays the same.
void add_continuations(Draft& draft, const Choices& choices, std::span<const Recipe::Continuation> continuations);

}  // namespace squall::generator
