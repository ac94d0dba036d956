// The API versions of a workload's clients (the key `api_versions`).
#pragma once

#include "core/client/cluster.h"
#include "sim/engine/cluster.h"

namespace squall::scenarios {

// The connection options of a client node. With `api_versions = "random"` they limit each API to a random version, which is
// the same for the whole run, and new enough for the features that the workload uses and that the checks rely on.
[[nodiscard]] client::ClusterOptions client_options(const Cluster& cluster, const ClientNode& node);

}  // namespace squall::scenarios
