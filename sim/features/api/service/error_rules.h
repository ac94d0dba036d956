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
// Whether the protocol has this error for a request of a group member or a transactional producer, or for its verification.
// It depends on the coordinator's state whether the error is due.
[[nodiscard]] bool is_coordinator_outcome(protocol::ApiKey api, protocol::ErrorCode code, bool has_transactional_id);
// A failed authorization, or an exceeded quota.
[[nodiscard]] bool is_denial(protocol::ErrorCode code);

}  // namespace squall::scenarios
