// The `table` workload.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys compaction_feature_keys;

}  // namespace squall::scenarios::schema
