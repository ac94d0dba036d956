// Which operations of an admin workload are measured, and as what.
#pragma once

#include <cstdint>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// `test`: the operation tests the API or sends invalid requests, and has no outage or latency.
enum class AdminEffect : std::uint8_t { change, query, test };

[[nodiscard]] constexpr AdminEffect admin_effect_of(AdminOperation operation) {
  using enum AdminOperation;
  switch (operation) {
    case describe:
    case list_offsets: return AdminEffect::query;
    case create_topic:
    case delete_topic:
    case recreate_topic:
    case add_partitions:
    case widen_topic:
    case delete_records:
    case alter_config:
    case reassign:
    case move_replica:
    case elect_leader: return AdminEffect::change;
    default: return AdminEffect::test;
  }
}

}  // namespace squall::scenarios
