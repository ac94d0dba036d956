// Which Kafka errors a correct sender of each request may get, and when. The consumer-group APIs have their own checks.
#pragma once

#include <cstdint>

#include "core/protocol/error_code.h"
#include "core/protocol/messages/api_key.h"

namespace squall::scenarios {

enum class ErrorCause : std::uint8_t {
  request,       // a normal outcome of the request, or of the topic's settings
  change,        // a fault or a metadata change; the error stops once the sender has caught up
  disk,          // a failed or full disk
  lost_data,     // a wiped or corrupted disk
  server_defect  // nothing else
};

enum class SenderKind : std::uint8_t {
  workload,
  harness,  // also sends operator steps, which a scenario may have made invalid
  server,
};

[[nodiscard]] ErrorCause cause_of(protocol::ApiKey api, protocol::ErrorCode code, SenderKind sender);

}  // namespace squall::scenarios
