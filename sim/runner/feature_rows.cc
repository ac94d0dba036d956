// The features that register with one row.
#include <array>

#include "sim/scenario/language/feature_row.h"

namespace squall::scenarios {

// Each is defined in its feature's folder.
extern const FeatureRow memory_feature;
extern const FeatureRow kubernetes_feature;
extern const FeatureRow share_feature;

// The order shows in printed scenarios, the reference and generated faults. Add a new feature at the end.
std::span<const FeatureRow* const> feature_rows() {
  static constexpr std::array rows{&memory_feature, &kubernetes_feature, &share_feature};
  return rows;
}

}  // namespace squall::scenarios
