// Shrinks a scenario that has a [component]. The result lists its operations, even if the original generated them.
#pragma once

#include "sim/search/shrink/shrink.h"

namespace squall::scenarios {

[[nodiscard]] Shrunk shrink_component(Shrunk shrunk, Trials& trials);

}  // namespace squall::scenarios
