// A connection to the coordinator of one group or transactional id, which follows the coordinator when it moves.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "core/client/cluster.h"
#include "core/protocol/messages/api_key.h"

namespace squall::client {

enum class CoordinatorType : std::int8_t { group = 0, transaction = 1 };

// Called for a request that was sent and failed with a retriable error. Without a response, the request may still arrive
// later. Must not wait.
using AttemptListener = std::function<void(protocol::ApiKey, const Error&)>;

// For one fiber at a time.
class CoordinatorLink {
 public:
  // `cluster` must outlive the link.
  CoordinatorLink(Cluster& cluster, CoordinatorType type, std::string key, AttemptListener on_failed_attempt = nullptr)
      : cluster_{&cluster}, type_{type}, key_{std::move(key)}, on_failed_attempt_{std::move(on_failed_attempt)} {}

  // May wait. Retries while `code_of(response)` or the failure is retriable, and returns `timed_out` at the deadline. Any other
  // error code is returned as `refused`.
  template <class Request, class CodeOf>
  [[nodiscard]] Result<typename Request::Response> call(const Request& request, std::int16_t version_max, const CodeOf& code_of,
                                                        Instant deadline) {
    for (std::uint32_t attempts = 1;; ++attempts) {
      const Result<void> connected = connect(deadline);
      Error error = connected ? Error{} : connected.error();
      if (connected) {
        ResponseBody body;
        auto response = connection_->call(request, body, deadline, version_max);
        const protocol::ErrorCode code = response ? code_of(*response) : protocol::ErrorCode::none;
        if (response && code == protocol::ErrorCode::none) return response;
        error = response ? refused_with(code) : response.error();
        note_failed_attempt(static_cast<protocol::ApiKey>(Request::api_key), error);
      }
      if (const Result<void> waited = back_off(error, attempts, deadline); !waited) return std::unexpected{waited.error()};
    }
  }

  [[nodiscard]] const std::string& key() const { return key_; }
  // The level of transaction.version that the coordinator reported when it was last connected.
  [[nodiscard]] std::int16_t transaction_version() const { return transaction_version_; }

 private:
  [[nodiscard]] Result<runtime::Endpoint> find(Instant deadline);
  [[nodiscard]] Result<void> connect(Instant deadline);
  void note_failed_attempt(protocol::ApiKey api, const Error& error);
  [[nodiscard]] Result<void> back_off(const Error& error, std::uint32_t attempts, Instant deadline);

  Cluster* cluster_;
  CoordinatorType type_;
  std::string key_;
  AttemptListener on_failed_attempt_;
  std::shared_ptr<Connection> connection_;
  std::int16_t transaction_version_ = 0;
};

}  // namespace squall::client
