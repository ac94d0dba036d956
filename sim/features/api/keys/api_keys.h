// The `admin` workload.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys api_feature_keys;

}  // namespace squall::scenarios::schema
