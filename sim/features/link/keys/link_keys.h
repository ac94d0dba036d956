// [link], [destination] and [wan], and the faults and operator steps of a link.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys link_feature_keys;

[[nodiscard]] Keys keys_of(LinkSpec& spec);
[[nodiscard]] Keys keys_of(DestinationSpec& spec);
[[nodiscard]] Keys keys_of(WanSpec& spec);

}  // namespace squall::scenarios::schema
