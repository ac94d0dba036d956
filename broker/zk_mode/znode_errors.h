// What the ensemble's refusals come to in Kafka's words.
#pragma once

#include <cstddef>
#include <variant>

#include "broker/zookeeper/wire/multi.h"
#include "core/protocol/error_code.h"

namespace squall::broker {

[[nodiscard]] inline protocol::ErrorCode error_of(zookeeper::ErrorCode error) {
  if (error == zookeeper::ErrorCode::ok) return protocol::ErrorCode::none;
  if (error == zookeeper::ErrorCode::no_auth) return protocol::ErrorCode::not_controller;  // fenced_znodes.h
  return error == zookeeper::ErrorCode::connection_loss ? protocol::ErrorCode::request_timed_out
                                                        : protocol::ErrorCode::unknown_server_error;
}

// Why the multi failed, if it was for this operation.
[[nodiscard]] inline zookeeper::ErrorCode error_at(const zookeeper::MultiResponse& response, std::size_t operation) {
  if (operation >= response.results.size()) return zookeeper::ErrorCode::ok;
  const auto* const failed = std::get_if<zookeeper::ErrorResult>(&response.results[operation]);
  if (failed == nullptr || failed->error == zookeeper::ErrorCode::runtime_inconsistency) return zookeeper::ErrorCode::ok;
  return failed->error;
}

}  // namespace squall::broker
