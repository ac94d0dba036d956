// [security], the users and quotas of workloads, and the expiry of certificates.
#pragma once

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios::schema {

extern const FeatureKeys security_feature_keys;

[[nodiscard]] Keys keys_of(SecuritySpec& spec);
[[nodiscard]] Keys keys_of(UserSpec& spec);

}  // namespace squall::scenarios::schema
