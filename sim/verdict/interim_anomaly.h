// A run is inconclusive if its data was wrong between two episodes, but not at its end. A search reports such a run.
#pragma once

#include <string_view>

namespace squall::scenarios {

// The reason of such a run starts with this text.
inline constexpr std::string_view interim_anomaly_prefix = "between two episodes, ";

}  // namespace squall::scenarios
