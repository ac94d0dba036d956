// The failed attempts of a client at one task, since its last success and while the cluster was healthy.
#pragma once

#include <cstdint>
#include <string>

#include "core/protocol/error_code.h"
#include "sim/features/applications/traffic/client_activity.h"

namespace squall::scenarios {

struct FailureStreak {
  // A client is stuck after this many failures over this time, unless it succeeds later.
  static constexpr std::int64_t failures_min = 5;
  static constexpr Duration length_min = std::chrono::seconds{10};

  const ClientActivity* client = nullptr;  // null: no failure
  std::int64_t count = 0;
  Instant first_at{};
  Instant last_at{};
  std::string_view api;
  protocol::ErrorCode error{};  // none: the request succeeded, but had to be repeated

  void add(const ClientActivity& by, std::string_view its_api, protocol::ErrorCode its_error, Instant sent, Instant now) {
    const bool is_healthy = by.health->covers(sent);
    if (is_stuck() && !is_healthy) return;
    if (!is_stuck() && (client != &by || count == 0 || !by.health->covers(first_at))) *this = {};
    if (count == 0) first_at = now;
    *this = {&by, is_healthy ? count + 1 : 0, first_at, now, its_api, its_error};
  }

  [[nodiscard]] bool is_stuck() const { return count >= failures_min && last_at - first_at >= length_min; }
  // Whether it has also outlasted the timeouts after which a client may recover.
  [[nodiscard]] bool is_hopeless(Instant now) const {
    return is_stuck() && client->health->length(first_at, now) >= HealthyPeriod::aftermath;
  }
  // No client can recover from the other errors, which follow from the records or from the cluster's settings.
  [[nodiscard]] bool is_client_at_fault() const {
    using enum protocol::ErrorCode;
    const auto others = {message_too_large,
                         record_list_too_large,
                         invalid_record,
                         invalid_timestamp,
                         invalid_transaction_timeout,
                         corrupt_message,
                         not_enough_replicas,
                         not_enough_replicas_after_append,
                         kafka_storage_error,
                         unknown_topic_or_partition,
                         unknown_topic_id,
                         topic_authorization_failed,
                         cluster_authorization_failed,
                         transactional_id_authorization_failed};
    return std::ranges::count(others, error) == 0;
  }
  [[nodiscard]] std::string to_string() const {
    return fmt::format("{} attempts in {} failed, and none succeeded later; the last was {}{}", count,
                       show_rounded(last_at - first_at), api,
                       error == protocol::ErrorCode::none ? "" : fmt::format(" with {}", protocol::to_string(error)));
  }
};

// Something that applications have yet to do.
struct PendingWork {
  std::string text;
  bool is_stalled = false;  // it is an error finding, and more time will not help
};

}  // namespace squall::scenarios
