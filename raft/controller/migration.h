// What a cluster in ZooKeeper mode had in its znodes comes into the metadata log (KIP-866): all of it at once, or nothing.
//
// Invariant: while a cluster migrates, `next_producer_id` is 0 until that is done, and never after. It stands in every
// snapshot, so that any later controller knows.
#pragma once

#include <string>
#include <type_traits>

#include "core/protocol/error_code.h"
#include "core/protocol/messages/forward.h"
#include "raft/controller/decision.h"

namespace squall::raft {

struct MigrationResponse {
  // TOPIC_ALREADY_EXISTS: the quorum has a topic of that name, from before it was to be the cluster's.
  std::int16_t error_code = 0;
  std::string error_message;  // which, and what to do
};

// Not on the wire: this node asks its own controller.
struct MigrationRequest {
  using Response = MigrationResponse;
  // Topics, each before its partitions; configurations; the producer ids, last. Partitions are as the znodes had them.
  Records records;
};

// What a quorum decides before it has the copy, as in Kafka: who is there. A topic that somebody made, or a producer id that
// was given out, would keep the copy out.
template <class Request>
inline constexpr bool is_decided_before_copy =
    std::is_same_v<Request, MigrationRequest> || std::is_same_v<Request, protocol::BrokerRegistrationRequest> ||
    std::is_same_v<Request, protocol::BrokerHeartbeatRequest> || std::is_same_v<Request, protocol::UnregisterBrokerRequest> ||
    std::is_same_v<Request, protocol::ControllerRegistrationRequest> ||
    std::is_same_v<Request, protocol::ListPartitionReassignmentsRequest>;

[[nodiscard]] inline bool has_migrated(const MetadataImage& image) { return image.next_producer_id > 0; }

// Leaders that are not active any more are replaced, and leave the ISR unless it is nobody but such. Nothing, if it was done
// before: an answer may have been lost.
[[nodiscard]] Decision<MigrationResponse> decide_migration(const DecisionContext& context, const MigrationRequest& request);

}  // namespace squall::raft
