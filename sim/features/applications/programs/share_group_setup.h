// Prepares a run for programs with share groups (KIP-932).
#pragma once

#include <optional>
#include <string_view>

#include "sim/programs/host.h"

namespace squall::scenarios {

class ClusterRun;

inline constexpr std::string_view share_group_remedy =
    "use a KRaft cluster of Squall's broker, or of Apache Kafka 4.2 or later";

// Makes the `share_groups` of all applications start at the earliest offset. It advances the run.
void configure_share_groups(ClusterRun& run);

// A client never sends a request that the brokers do not advertise, so only its error message shows that it needs share groups.
[[nodiscard]] std::optional<supervisor::Problem> share_group_problem_in(std::string_view output);

}  // namespace squall::scenarios
