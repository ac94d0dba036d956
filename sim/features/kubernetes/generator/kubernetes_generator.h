// Generates servers that restart as pods, and drains.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_kubernetes(Draft& draft, const Choices& choices);

}  // namespace squall::generator
