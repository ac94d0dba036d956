// The APIs of a broker in ZooKeeper mode, on all its listeners: what any broker serves, less what only a quorum could answer;
// what the active controller tells it; and what other brokers ask of it while it is the controller itself.
#pragma once

#include "broker/network/api_table.h"

namespace squall::broker {

class ZooKeeperPlane;

// Whether a broker in ZooKeeper mode serves an API that a KRaft broker would forward to its controller.
[[nodiscard]] bool is_decided_in_zookeeper_mode(std::int16_t key);
// Adds the APIs between controllers and brokers. Until the broker knows its partitions, it serves only those and ApiVersions.
void add_control_apis(ApiTable& table, ZooKeeperPlane& plane);

}  // namespace squall::broker
