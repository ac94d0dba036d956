// The parts of a generated scenario that belong to no single feature.
#pragma once

#include "harness/search/generator/draft.h"

namespace squall::generator {

void add_topology(Draft& draft, const Choices& choices);
void add_broker_settings(Draft& draft, const Choices& choices);
void add_topics(Draft& draft, const Choices& choices);
void add_fault_patterns(Draft& draft, const Choices& choices);
void add_stale_epoch_patterns(Draft& draft, const Choices& choices);
void add_held_messages(Draft& draft, const Choices& choices);
void add_operator_steps(Draft& draft, const Choices& choices);

}  // namespace squall::generator
