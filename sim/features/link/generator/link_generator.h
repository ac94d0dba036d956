// Generates a cluster link to a second cluster, its operator steps, and faults on the destination and the WAN.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_link(Draft& draft, const Choices& choices);

}  // namespace squall::generator
