// Generates share groups: the settings of their brokers, and their members.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_share_groups(Draft& draft, const Choices& choices);

}  // namespace squall::generator
