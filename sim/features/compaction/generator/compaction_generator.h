// Generates the log cleaner's settings, and a keyed table on a compacted topic.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_compaction(Draft& draft, const Choices& choices);

}  // namespace squall::generator
