// Generates the settings of replication, and outages that leave a stale replica.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_replication(Draft& draft, const Choices& choices);
void add_stale_replica(Draft& draft, const Choices& choices);

}  // namespace squall::generator
