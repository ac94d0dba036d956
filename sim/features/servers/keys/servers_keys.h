// The keys of [cluster] that select server programs.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys servers_feature_keys;

}  // namespace squall::scenarios::schema
