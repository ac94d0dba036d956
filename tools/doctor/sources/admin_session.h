// A connection to one broker, on which only requests that change nothing can be sent.
#pragma once

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/client/connection.h"
#include "core/protocol/messages/api_key.h"
#include "tools/doctor/sources/failure_log.h"

namespace squall::doctor {

// FindCoordinator is absent because it creates __consumer_offsets or __transaction_state. Metadata creates only topics that
// it names, and the doctor names none.
inline constexpr std::array read_only_apis{
    protocol::ApiKey::metadata,
    protocol::ApiKey::list_offsets,
    protocol::ApiKey::describe_log_dirs,
    protocol::ApiKey::describe_configs,
    protocol::ApiKey::describe_quorum,
    protocol::ApiKey::list_partition_reassignments,
    protocol::ApiKey::list_groups,
    protocol::ApiKey::describe_groups,
    protocol::ApiKey::consumer_group_describe,
    protocol::ApiKey::offset_fetch,
    protocol::ApiKey::describe_producers,
    protocol::ApiKey::list_transactions,
    protocol::ApiKey::describe_transactions,
};

// Belongs to one fiber at a time. After a timeout or a broken connection, every request fails at once.
class AdminSession {
 public:
  // `name` is for messages, such as "broker 1". Failures are appended to `failures`.
  AdminSession(runtime::World& world, runtime::Endpoint endpoint, std::string name, Duration timeout,
               std::vector<SampleFailure>& failures, std::shared_ptr<client::Security> security = nullptr)
      : world_{world},
        endpoint_{std::move(endpoint)},
        name_{std::move(name)},
        timeout_{timeout},
        failures_{failures},
        security_{std::move(security)} {}

  // May wait. Connects on the first call, and returns whether the connection is usable.
  [[nodiscard]] bool connect();
  // May wait. Returns the highest common version of a request, or -1.
  template <class Request>
  [[nodiscard]] std::int16_t version() {
    return connect() ? connection_->versions().template choose<Request>().value_or(-1) : std::int16_t{-1};
  }

  // May wait. `subject` says what is not seen if this fails.
  template <class Request>
  [[nodiscard]] std::optional<typename Request::Response> call(const Request& request, std::string_view subject,
                                                               std::int16_t version_max = INT16_MAX) {
    static_assert(std::ranges::count(read_only_apis, protocol::ApiKey{Request::api_key}) == 1, "the doctor is read-only");
    if (!connect()) return std::nullopt;
    client::ResponseBody body;
    auto response = connection_->call(request, body, end_of_time, version_max);
    if (response) return *std::move(response);
    record_failure(response.error(), subject, Request::message_name);
    return std::nullopt;
  }

  // Returns whether the error code is 0. Otherwise it records that `subject` was not seen.
  bool succeeded(std::int16_t error_code, std::string_view subject);

 private:
  void record_failure(const client::Error& error, std::string_view subject, std::string_view request_name);

  runtime::World& world_;
  runtime::Endpoint endpoint_;
  std::string name_;
  Duration timeout_;
  std::vector<SampleFailure>& failures_;
  std::shared_ptr<client::Security> security_;
  std::shared_ptr<client::Connection> connection_;
  bool failed_ = false;
};

}  // namespace squall::doctor
