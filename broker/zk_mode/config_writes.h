// Configurations of topics, where there are znodes: T's stands in /config/topics/T, and each change leaves a note in
// /config/changes, by which every broker knows that it is to read it anew.
#pragma once

#include "broker/zk_mode/fenced_znodes.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "raft/controller/decision.h"

namespace squall::broker {

// Decided by the rules of a KRaft controller, from what stands in the znode: this broker need not have heard of the last
// change. Only topics have configurations here. May wait, until `deadline`.
[[nodiscard]] protocol::IncrementalAlterConfigsResponse alter_configs(FencedZnodes& znodes,
                                                                      const raft::DecisionContext& context,
                                                                      const protocol::IncrementalAlterConfigsRequest& request,
                                                                      Instant deadline);

}  // namespace squall::broker
