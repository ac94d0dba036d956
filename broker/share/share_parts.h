// The parts of the share service, connected to each other. The handlers use them.
#pragma once

#include "broker/share/membership.h"
#include "broker/share/sessions.h"

namespace squall::broker::share {

struct ShareParts {
  ShareParts(runtime::World& world, const BrokerConfig& config, NodeStatus& status, ControlPlane& control, FetchService& fetch,
             GroupService& groups)
      : node{world, config, status, control, fetch}, membership{node, groups, states} {}

  ShareNode node;
  StateCoordinator coordinator{node};
  StateClient states{node, coordinator};
  Membership membership;
  DeadLetterWriter dead_letters{node};
  BrokerChannel offset_lookups{node.world, node.config, node.control, "share-lag", 1};
  ShareBackends backends{node, states, dead_letters, ShareCounters{node.world.metrics()}};
  LeaderShares shares{backends};
  ShareSessions sessions{node.config};
  std::shared_ptr<const runtime::Metrics::Collector> collector;
};

}  // namespace squall::broker::share
