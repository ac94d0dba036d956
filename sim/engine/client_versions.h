// The API versions of a workload's clients (the key `api_versions`).
#pragma once

#include "core/client/cluster.h"
#include "sim/engine/cluster.h"

namespace squall::scenarios {

// The connection options of a client node. With `api_versions = "random"` they limit each API to a random version, which is
// the same for the whole run, and new enough for the features that the workload uses and that the checks rely on.
[[nodiscard]] client::ClusterOptions client_options(const Cluster& cluster, const ClientNode& node);
// For a node that creates one client after another. They all have the same random stream, so each would try the same bootstrap
// server first, even if that one is lost. Each `turn` makes it try another.
[[nodiscard]] client::ClusterOptions with_next_server(client::ClusterOptions options, std::size_t turn);

}  // namespace squall::scenarios
