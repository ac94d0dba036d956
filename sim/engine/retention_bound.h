// Bounds the log start offsets that retention and DeleteRecords explain, on targets whose servers report no deletions.
#pragma once

#include <cstdint>
#include <string_view>

#include "sim/engine/cluster.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

// False if a client chooses the topic's settings, or may delete its records unnoticed.
[[nodiscard]] bool has_known_retention(const Plan& plan, std::string_view topic);

// Lowers an observed log start to what is permitted by now. With an inspector it stays, because each deletion is checked.
[[nodiscard]] std::int64_t permitted_log_start(const Cluster& cluster, const ClusterModel& model, std::string_view topic,
                                               std::int32_t partition, std::int64_t observed);

}  // namespace squall::scenarios
