// The keys of [cluster] that limit a server's machine, and the fault `memory_hog`.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys memory_feature_keys;

}  // namespace squall::scenarios::schema
