// What clients ask of the control plane, where there are znodes: it is decided by the same rules as by a KRaft controller
// (raft/controller), and what would be records there are znodes here. Any broker can write them; the controller finds them.
//
// All may wait, until `deadline`: NOT_CONTROLLER says that the controllers of a quorum have taken over.
#pragma once

#include "broker/zk_mode/fenced_znodes.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "raft/controller/topics.h"

namespace squall::broker {

[[nodiscard]] protocol::CreateTopicsResponse create_topics(FencedZnodes& znodes, const raft::DecisionContext& context,
                                                           const protocol::CreateTopicsRequest& request, Instant deadline);
// Marks them. They are gone when all their replicas are.
[[nodiscard]] protocol::DeleteTopicsResponse delete_topics(FencedZnodes& znodes, const raft::DecisionContext& context,
                                                           const protocol::DeleteTopicsRequest& request, Instant deadline);
[[nodiscard]] protocol::CreatePartitionsResponse create_partitions(FencedZnodes& znodes, const raft::DecisionContext& context,
                                                                   const protocol::CreatePartitionsRequest& request,
                                                                   Instant deadline);
// Blocks of 1,000, one after the other, in /latest_producer_id_block.
[[nodiscard]] protocol::AllocateProducerIdsResponse allocate_producer_ids(FencedZnodes& znodes,
                                                                          const protocol::AllocateProducerIdsRequest& request,
                                                                          Instant deadline);

}  // namespace squall::broker
