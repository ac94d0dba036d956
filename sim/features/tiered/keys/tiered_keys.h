// [store], the faults of the object store, and the settings that need one.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys tiered_feature_keys;

[[nodiscard]] Keys keys_of(StoreSpec& spec);

}  // namespace squall::scenarios::schema
