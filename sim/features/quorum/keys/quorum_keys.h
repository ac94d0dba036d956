// The faults that change the voters.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys quorum_feature_keys;

}  // namespace squall::scenarios::schema
