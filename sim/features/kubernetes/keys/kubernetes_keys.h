// The table [kubernetes], and the step `drain`.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

[[nodiscard]] Keys keys_of(KubernetesSpec& spec);
extern const FeatureKeys kubernetes_feature_keys;

}  // namespace squall::scenarios::schema
