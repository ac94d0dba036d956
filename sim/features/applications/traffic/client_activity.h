// What the parts of a TrafficMonitor share: partition names, and the state of the cluster and of one client.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "sim/features/applications/traffic/application_report.h"

namespace squall::scenarios {

// Offsets above this are treated as malformed, so that sums cannot overflow.
inline constexpr std::int64_t traffic_offset_max = INT64_MAX / 4;

[[nodiscard]] inline std::int64_t add_offset_counts(std::int64_t a, std::int64_t b) {
  return std::min(a + std::min(b, traffic_offset_max), traffic_offset_max);
}

struct NamedPartition {
  std::string topic;
  std::int32_t index = 0;

  auto operator<=>(const NamedPartition&) const = default;
  [[nodiscard]] std::string to_string() const { return fmt::format("{}/{}", topic, index); }
};

// The cluster is healthy while no fault or operator step is active, all servers run and all partitions have leaders.
struct HealthyPeriod {
  // Clients may wait this long for a request that a fault has swallowed.
  static constexpr Duration aftermath = std::chrono::seconds{65};

  bool is_healthy = true;
  std::optional<Instant> last_fault_at;  // the last time that it was not

  // The healthy time until now, counted from `since` at the earliest.
  [[nodiscard]] Duration length(Instant since, Instant now) const {
    return is_healthy ? now - std::max(since, last_fault_at.value_or(since)) : Duration{};
  }
  [[nodiscard]] bool covers(Instant since) const { return is_healthy && (!last_fault_at || *last_fault_at < since); }
};

[[nodiscard]] inline bool has_ended(ProcessChange state) {
  return state == ProcessChange::completed || state == ProcessChange::failed || state == ProcessChange::killed;
}

using ClientKey = std::pair<TrafficSource, std::string>;  // with the client.id

// One client.id of one process. If the source is unknown, several processes may share it.
struct ClientActivity {
  ClientTotals totals;
  std::multiset<Instant> deadlines;  // when each request in flight counts as slow
  Instant disturbed_at{};            // the last error, slow response, disconnect or metadata refresh
  std::int64_t connections = 0;      // without one, its attempts to reach a broker cannot be seen
  TrafficSource source;
  std::size_t number = 0;  // in the order of the first requests
  ProcessChange state = ProcessChange::started;
  bool has_finished = false;  // it completed without being asked to stop, and has not been started again
  std::optional<Instant> resumed_at;
  std::optional<Instant> failed_at;  // the last error or lost response, after a fault and its first records
  const HealthyPeriod* health = nullptr;
  std::string last_login;  // the body of its last SaslAuthenticate request

  [[nodiscard]] const std::string& id() const { return totals.client_id; }
  // Names the client across its restarts.
  [[nodiscard]] const std::string& owner() const { return source.is_known() ? source.replica : id(); }
  [[nodiscard]] bool has_crashed() const { return state == ProcessChange::failed || state == ProcessChange::killed; }
  [[nodiscard]] bool has_ended() const { return scenarios::has_ended(state); }
  // Without a source, only a fault explains a running client that has no connection.
  [[nodiscard]] bool is_running() const { return source.is_known() ? !has_ended() : connections > 0 || !health->is_healthy; }
  // Whether a fault may have blocked the application since then, in another client or in a service that it calls.
  [[nodiscard]] bool may_be_blocked(Instant since) const {
    return source.is_known() && !health->covers(since - HealthyPeriod::aftermath);
  }
  // How long the cluster has given the client no reason to wait, counted from `since` at the earliest.
  [[nodiscard]] Duration undisturbed_for(Instant since, Instant now) const {
    const bool is_waiting =
        state == ProcessChange::paused || connections == 0 || (!deadlines.empty() && *deadlines.begin() < now);
    return is_waiting ? Duration{} : now - std::max(since, disturbed_at);
  }
};

}  // namespace squall::scenarios
