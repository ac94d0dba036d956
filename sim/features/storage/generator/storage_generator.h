// Generates errors and crashes at single disk calls, and damage that the other nodes can repair.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_disk_patterns(Draft& draft, const Choices& choices);
void add_storage_faults(Draft& draft, const Choices& choices);

}  // namespace squall::generator
