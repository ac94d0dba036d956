// Random ZooKeeper requests on a new subtree, compared with a model of it by the check `api_conforms`.
//
// A session sees its own writes in order, and nobody else uses the subtree, so the model is exact under any fault. The round
// ends at the first request that gets no response.
#pragma once

#include <string>

#include "broker/zookeeper/client/session.h"
#include "core/base/random.h"
#include "sim/features/zookeeper/znode_clients.h"

namespace squall::scenarios::conformance {

// May wait. `root` is a path that no client has used, and whose parent exists.
void run_znode_round(const ZnodeClients& clients, zookeeper::Session& session, Random& random, const std::string& root);

}  // namespace squall::scenarios::conformance
