// The failure-detection timeouts behind the numbers of `squall compare`: setting them, and reading back those in effect.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/squall/compare/grid.h"

namespace squall::tools {

// Keys are Kafka and ZooKeeper property names. Values are milliseconds, except for `syncLimit`, which counts ticks.
using Timeouts = std::map<std::string, std::int64_t>;

// Parses "KEY=VALUE" into `into`. A value is a time such as "6s", or a plain number as in server.properties.
[[nodiscard]] std::expected<void, std::string> parse_timeout(std::string_view assignment, Timeouts& into);

// Settings under which both metadata modes wait `time` for a silent broker, controller or ensemble leader.
[[nodiscard]] std::expected<Timeouts, std::string> equal_timeouts(std::string_view time);

// Returns the overrides that give `point` the `requested` timeouts of its metadata mode. Unless requested too, the heartbeat
// interval and the tick are adjusted where they do not suit the session timeout. Fails if the values cannot take effect.
[[nodiscard]] std::expected<std::vector<scenarios::Override>, std::string> timeout_overrides(scenarios::GridPoint point,
                                                                                             Timeouts requested,
                                                                                             std::uint64_t seed);

// Reads the configuration that the nodes get, so defaults, the profile and ZooKeeper's session bounds are accounted for.
[[nodiscard]] std::expected<Timeouts, std::string> effective_timeouts(const scenarios::GridPoint& point, std::uint64_t seed);

}  // namespace squall::tools
