// The keys of a consumer with `protocol = "share"`.
#pragma once

#include <string>

#include "sim/scenario/language/feature_keys.h"

namespace squall::scenarios {

struct ShareSpec {
  Value release, reject, renew, acquire;
  std::string dead_letters;  // a topic; empty: none
};

namespace schema {
extern const FeatureKeys share_feature_keys;
}  // namespace schema

}  // namespace squall::scenarios
