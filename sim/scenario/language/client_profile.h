// The client libraries that a workload can imitate. Their defaults are in the rows of [[workload]].
#pragma once

#include <array>
#include <optional>
#include <string_view>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

inline constexpr std::array<std::string_view, 3> client_profile_names{"squall", "java", "librdkafka"};  // by their values

// Whether the workload's clients are Kafka producers or consumers.
[[nodiscard]] constexpr bool has_client_profile(WorkloadKind kind) {
  return kind != WorkloadKind::admin && kind != WorkloadKind::znodes;
}

// The default of `key` under the workload's profile; nothing if it has none.
[[nodiscard]] std::optional<Value> profile_default(const WorkloadSpec& workload, std::string_view key, Unit unit);

}  // namespace squall::scenarios
