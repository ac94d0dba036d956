// Generates the object store and its faults, the settings of uploads and remote reads, and local retention.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_tiered_storage(Draft& draft, const Choices& choices);
[[nodiscard]] std::span<const Action> store_actions();

}  // namespace squall::generator
