#include "tools/squall/compare/compare_timeouts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "sim/scenario/plan/ensemble_config.h"
#include "sim/scenario/plan/node_config.h"

namespace squall::tools {
namespace {

constexpr const char* kraft_session_key = "broker.session.timeout.ms";
constexpr const char* kraft_heartbeat_key = "broker.heartbeat.interval.ms";
constexpr const char* kraft_fetch_key = "controller.quorum.fetch.timeout.ms";
constexpr const char* kraft_election_key = "controller.quorum.election.timeout.ms";
constexpr const char* zk_session_key = "zookeeper.session.timeout.ms";
constexpr const char* zk_tick_key = "tickTime";
constexpr const char* zk_sync_key = "syncLimit";
constexpr std::array<std::string_view, 7> timeout_keys{
    kraft_session_key, kraft_heartbeat_key, kraft_fetch_key, kraft_election_key, zk_session_key, zk_tick_key, zk_sync_key};

constexpr std::int64_t heartbeats_per_session = 3;  // as often as a ZooKeeper client pings
constexpr std::int64_t ticks_per_session = 10;
// A run has five minutes to recover, and may wait for several timeouts in a row.
constexpr std::int64_t compared_timeout_ms_max = 60'000;

std::expected<std::int64_t, std::string> timeout_value(std::string_view key, std::string_view text) {
  if (key == zk_sync_key) {
    auto ticks = scenarios::parse_quantity(text, scenarios::Unit::count);
    if (ticks && (*ticks < 2 || *ticks > 100)) return std::unexpected("must be from 2 to 100 ticks");
    return ticks;
  }
  const bool bare = !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
  const auto nanoseconds = scenarios::parse_quantity(std::string{text} + (bare ? "ms" : ""), scenarios::Unit::duration);
  if (!nanoseconds) return std::unexpected(nanoseconds.error());
  const std::int64_t ms = to_ms(Duration{*nanoseconds});
  const std::int64_t ms_min = key == zk_tick_key || key == kraft_heartbeat_key ? 10 : 100;
  if (ms < ms_min || ms > compared_timeout_ms_max) {
    return std::unexpected(fmt::format("must be from {}ms to {}s, not {}ms", ms_min, compared_timeout_ms_max / 1'000, ms));
  }
  return ms;
}

// emplace() keeps a value that the user requested.
void add_dependent_timeouts(const Timeouts& current, Timeouts& requested) {
  if (requested.contains(kraft_session_key)) {
    const std::int64_t heartbeat = requested.at(kraft_session_key) / heartbeats_per_session;
    if (heartbeat < current.at(kraft_heartbeat_key)) requested.emplace(kraft_heartbeat_key, heartbeat);
  }
  if (requested.contains(zk_session_key)) {
    const std::int64_t session = requested.at(zk_session_key);
    const std::int64_t tick = current.at(zk_tick_key);
    if (session < 2 * tick || session > 20 * tick) requested.emplace(zk_tick_key, session / ticks_per_session);
  }
}

std::expected<void, std::string> check_timeouts_apply(const Timeouts& requested, const Timeouts& effective) {
  if (requested.contains(zk_session_key) && requested.at(zk_session_key) != effective.at(zk_session_key)) {
    return std::unexpected(fmt::format("ZooKeeper would change {} from {} to {}; choose a tickTime that makes it 2 to 20 ticks",
                                       zk_session_key, requested.at(zk_session_key), effective.at(zk_session_key)));
  }
  return {};
}

}  // namespace

std::expected<void, std::string> parse_timeout(std::string_view assignment, Timeouts& into) {
  const std::size_t equals = assignment.find('=');
  const std::string key{assignment.substr(0, equals)};
  if (equals == std::string_view::npos || std::ranges::find(timeout_keys, key) == timeout_keys.end()) {
    return std::unexpected(
        fmt::format("\"{}\" is not KEY=TIME with one of these keys: {}", assignment, fmt::join(timeout_keys, ", ")));
  }
  const auto value = timeout_value(key, assignment.substr(equals + 1));
  if (!value) return std::unexpected(fmt::format("{}: {}", key, value.error()));
  if (!into.emplace(key, *value).second) return std::unexpected(key + " is given twice");
  return {};
}

std::expected<Timeouts, std::string> equal_timeouts(std::string_view time) {
  const auto ms = timeout_value(kraft_session_key, time);
  if (!ms) return std::unexpected(ms.error());
  return Timeouts{{kraft_session_key, *ms},
                  {kraft_fetch_key, *ms},
                  {kraft_heartbeat_key, *ms / heartbeats_per_session},
                  {zk_session_key, *ms},
                  {zk_tick_key, *ms / ticks_per_session},
                  {zk_sync_key, ticks_per_session}};
}

std::expected<std::vector<scenarios::Override>, std::string> timeout_overrides(scenarios::GridPoint point, Timeouts requested,
                                                                               std::uint64_t seed) {
  const auto current = effective_timeouts(point, seed);
  if (!current) return std::unexpected(current.error());
  std::erase_if(requested, [&](const auto& one) { return !current->contains(one.first); });
  if (requested.empty()) return point.overrides;
  add_dependent_timeouts(*current, requested);
  for (const auto& [key, value] : requested) point.overrides.push_back({key, std::to_string(value)});
  const auto effective = effective_timeouts(point, seed);
  if (!effective) return std::unexpected(effective.error());
  if (auto checked = check_timeouts_apply(requested, *effective); !checked) return std::unexpected(checked.error());
  return point.overrides;
}

std::expected<Timeouts, std::string> effective_timeouts(const scenarios::GridPoint& point, std::uint64_t seed) {
  const auto scenario = point.parsed();
  if (!scenario) return std::unexpected(scenario.error());
  const scenarios::Plan plan = scenarios::make_plan(*scenario, seed);
  const auto first_broker = broker::broker_config_from(scenarios::node_values(plan, plan.servers.front()));
  if (!first_broker) return std::unexpected(first_broker.error());
  if (point.plane.plane == scenarios::ControlPlane::zookeeper) {
    const auto server = scenarios::ensemble_config(*scenario, plan, 1);
    if (!server) return std::unexpected(fmt::format("{}: {}", server.error().key, server.error().message));
    const Duration wanted = first_broker->config.milliseconds(zk_session_key);
    const Duration granted = std::min(std::max(wanted, server->timeout_min()), server->timeout_max());
    return Timeouts{
        {zk_session_key, to_ms(granted)}, {zk_tick_key, to_ms(server->tick_time)}, {zk_sync_key, server->sync_limit}};
  }
  const auto voter = broker::broker_config_from(scenarios::node_values(plan, *plan.first_voters().front()));
  if (!voter) return std::unexpected(voter.error());
  Timeouts timeouts{{kraft_heartbeat_key, first_broker->config.integer(kraft_heartbeat_key)}};
  for (const char* key : {kraft_session_key, kraft_fetch_key, kraft_election_key}) timeouts[key] = voter->config.integer(key);
  return timeouts;
}

}  // namespace squall::tools
