#include "sim/features/applications/traffic/client_loops.h"

namespace squall::scenarios {

bool ClientLoops::Window::fills(const HealthyPeriod& health, std::int64_t limit, Duration length, Instant now) {
  if (count == 0 || now - since > length || !health.covers(since)) *this = {now, 0};
  count = (count + 1) % limit;
  return count == 0;
}

void ClientLoops::unproductive_request(const ClientActivity& client, std::string_view api, std::string_view error,
                                       Instant now) {
  constexpr std::int64_t limit = 300;
  Window& window = requests_[{client.number, api}];
  if (!window.fills(*client.health, limit, std::chrono::seconds{10}, now)) return;
  findings_.add(FindingKind::request_loop, client, limit, window.since,
                fmt::format("{} {} requests in {}{}{}", limit, api, show_rounded(now - window.since),
                            error.empty() ? "" : "; the last got ", error),
                "retry.backoff.ms; clients that are created for each record; the client library's version");
}

void ClientLoops::generation_joined(const ClientActivity& client, const std::string& group, std::int32_t generation,
                                    Instant now) {
  constexpr std::int64_t limit = 10;
  auto& [last, window] = groups_[group];
  if (std::exchange(last, generation) == generation || !window.fills(*client.health, limit, std::chrono::minutes{5}, now))
    return;
  findings_.add(FindingKind::rebalance_loop, client, limit, window.since,
                fmt::format("group \"{}\" rebalanced {} times in {}", group, limit, show_rounded(now - window.since)),
                "calls of subscribe() and close(); max.poll.interval.ms, session.timeout.ms");
}

// An id for each input partition moves at a rebalance, but not this often.
void ClientLoops::identity_taken(const ClientActivity& client, std::string_view setting, const std::string& id, Instant now) {
  constexpr std::int64_t limit = 5;
  auto& [holder, window] = holders_[{setting, id}];
  const ClientActivity* const fenced = std::exchange(holder, &client);
  if (fenced == nullptr || fenced->source.replica == client.source.replica || fenced->has_ended()) return;
  if (!window.fills(*client.health, limit, std::chrono::minutes{2}, now)) return;
  findings_.add(FindingKind::fencing_loop, client, limit, window.since,
                fmt::format("{} {} moved between running replicas {} times in {}, last from {}", setting, id, limit,
                            show_rounded(now - window.since), fenced->source.replica),
                setting);
}

}  // namespace squall::scenarios
