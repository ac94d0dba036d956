// The BROKER_LOGGER config resource (KIP-412). Each node serves its own, and keeps the levels only until it exits.
#pragma once

#include <cstdint>

#include "broker/network/api_table.h"
#include "core/runtime/loggers.h"

namespace squall::broker {

inline constexpr std::int8_t logger_resource_type = 8;

// Takes the logger resources out of an IncrementalAlterConfigs request before `handler` gets it. The handler of any other API
// is returned as it is. `loggers` outlives the result.
[[nodiscard]] ApiHandler with_logger_updates(ApiHandler handler, NodeId node, runtime::Loggers& loggers);

}  // namespace squall::broker
