// The keys of consumers in a group.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys groups_feature_keys;

inline constexpr std::array<std::string_view, 3> group_protocol_names{"eager", "cooperative", "consumer"};

}  // namespace squall::scenarios::schema
