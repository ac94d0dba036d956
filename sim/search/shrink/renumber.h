// Changes the number of servers, clients or partitions, and updates the faults that refer to them by number.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// `broker.2` for the node `broker-2`. Empty for a node that has no selector.
[[nodiscard]] std::optional<Selector> selector_of_node(std::string_view name);

// Prepares for a cluster with `after` servers of this kind instead of `before`. A fault on a removed server moves to one that
// no fault names, so faults on different servers stay on different servers while there are enough.
void renumber_servers(Scenario& scenario, Selector::Kind kind, std::int64_t before, std::int64_t after);

// With 0 clients, the workload and the faults on its clients are removed.
void set_client_count(Scenario& scenario, std::size_t workload, std::int64_t count);

void set_partition_count(Scenario& scenario, std::size_t topic, std::int64_t count);

}  // namespace squall::scenarios
