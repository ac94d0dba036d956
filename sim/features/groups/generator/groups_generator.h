// Generates consumer groups: the coordinators' settings, and members of both protocols.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_groups(Draft& draft, const Choices& choices);

}  // namespace squall::generator
