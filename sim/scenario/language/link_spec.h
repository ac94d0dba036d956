// The tables [link], [destination] and [wan]: a second cluster that mirrors topics of the scenario's own, the source.
// docs/reference/link-scenarios.md is their reference.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "sim/scenario/language/error.h"
#include "sim/scenario/language/value.h"

namespace squall::scenarios {

struct DestinationSpec {
  DestinationSpec();
  std::int64_t brokers{};
  std::int64_t controllers = 0;  // dedicated; 0: the first brokers have that role too
  std::int64_t racks = 0;
  std::int64_t disks = 0;                             // per broker; 0: one
  std::vector<std::pair<std::string, Value>> config;  // overrides the source's settings
  std::vector<std::pair<std::string, Place>> config_places;

  [[nodiscard]] std::int64_t controller_count() const {
    if (controllers > 0) return controllers;
    return brokers >= 3 ? 3 : 1;
  }
};

// The network between the servers of the two clusters.
struct WanSpec {
  WanSpec();
  Value latency;    // one way
  Value bandwidth;  // per second and direction, of all connections; 0: no limit
};

struct LinkSpec {
  std::vector<std::string> topics;                    // empty: all declared topics; a plan lists them
  std::vector<std::pair<std::string, Value>> config;  // the link's own settings
  DestinationSpec destination;
  WanSpec wan;
  Place place;
  Place topics_place;
};

}  // namespace squall::scenarios
