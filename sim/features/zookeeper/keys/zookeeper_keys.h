// The `znodes` workload and [migration].
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys zookeeper_feature_keys;

[[nodiscard]] Keys keys_of(MigrationSpec& spec);

}  // namespace squall::scenarios::schema
