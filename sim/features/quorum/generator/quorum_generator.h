// Generates the settings of the KRaft quorum.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_quorum(Draft& draft, const Choices& choices);

}  // namespace squall::generator
