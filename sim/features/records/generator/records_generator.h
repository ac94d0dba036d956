// Generates producers, and consumers without a group.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_producers(Draft& draft, const Choices& choices);
void add_consumers(Draft& draft, const Choices& choices);

}  // namespace squall::generator
