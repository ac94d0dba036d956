// What the controller hears of, and what it wants done.
//
// Every request has a tag, and its answer brings the tag back. The shell need not know what has become of the controller
// meanwhile: an answer to something that it no longer asks for is dropped.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/zookeeper/controller/types.h"
#include "broker/zookeeper/wire/multi.h"
#include "broker/zookeeper/wire/requests.h"
#include "core/base/time.h"
#include "core/protocol/messages/alter_partition.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/messages/controlled_shutdown.h"
#include "core/protocol/messages/elect_leaders.h"
#include "core/protocol/messages/leader_and_isr.h"
#include "core/protocol/messages/list_partition_reassignments.h"
#include "core/protocol/messages/stop_replica.h"
#include "core/protocol/messages/update_metadata.h"

namespace squall::zookeeper {

using ZnodeTag = Strong<struct ZnodeTagTag, std::uint64_t>;
using ControlTag = Strong<struct ControlTagTag, std::uint64_t>;
// Chosen by the shell, for a request that somebody waits for.
using AskTag = Strong<struct AskTagTag, std::uint64_t>;

using ZnodeRequest =
    std::variant<CreateRequest, DeleteRequest, SetDataRequest, ExistsRequest, GetDataRequest, GetChildrenRequest, MultiRequest>;
// That of the request; nothing if there was an error.
using ZnodeResponse = std::variant<std::monostate, CreateResponse, EmptyResponse, StatResponse, GetDataResponse,
                                   GetChildrenResponse, MultiResponse>;

using ControlBody = std::variant<protocol::LeaderAndIsrRequest, protocol::UpdateMetadataRequest, protocol::StopReplicaRequest>;
using ControlResponse =
    std::variant<protocol::LeaderAndIsrResponse, protocol::UpdateMetadataResponse, protocol::StopReplicaResponse>;

// ---- events ----

// The node has a new session; the one before has expired, or there was none. The wall clock goes into znodes, for people.
struct SessionEstablished {
  SessionId session;
  WallTime wall;
};
// Told as soon as the node knows, or must assume it. All that was asked of the ensemble is forgotten.
struct SessionExpired {};
// In the order of the requests. `connection_loss` says that it may or may not have been done: it is asked for again.
struct ZnodeAnswered {
  ZnodeTag tag;
  ErrorCode error = ErrorCode::ok;
  ZnodeResponse response;
};
// Comes before the answer to any read that shows the change. A connection that was lost brings it later, not never.
struct WatchFired {
  EventType type = EventType::none;
  std::string path;
};
struct BrokerAnswered {
  ControlTag tag;
  ControlResponse response;
};
struct AlterPartitionAsked {
  AskTag tag;
  protocol::AlterPartitionRequest request;
};
struct ControlledShutdownAsked {
  AskTag tag;
  protocol::ControlledShutdownRequest request;
};
struct ElectLeadersAsked {
  AskTag tag;
  protocol::ElectLeadersRequest request;
};
struct AlterReassignmentsAsked {
  AskTag tag;
  protocol::AlterPartitionReassignmentsRequest request;
};
struct ListReassignmentsAsked {
  AskTag tag;
  protocol::ListPartitionReassignmentsRequest request;
};
struct Tick {};  // at next_deadline

// ---- effects ----

// All are sent at once, in this order, on the session: it is the controller that bounds how many are in flight.
struct ZnodeAsk {
  ZnodeTag tag;
  ZnodeRequest request;
};

// One broker gets its requests in order, the next when the last is answered, each again until it is, or until the broker
// (in that life) is gone. The body is shared by all that get the same: the sender fills in the broker's epoch.
struct ControlRequest {
  ControlTag tag;
  NodeId broker;
  Zxid broker_epoch;
  // Brokers share it, so its broker epoch is set just before each encoding.
  std::shared_ptr<ControlBody> body;
};
// What is queued for that life of a broker is dropped.
struct BrokerGone {
  NodeId broker;
  Zxid broker_epoch;
};

struct Answer {
  AskTag tag;
  std::variant<protocol::AlterPartitionResponse, protocol::ControlledShutdownResponse, protocol::ElectLeadersResponse,
               protocol::AlterPartitionReassignmentsResponse, protocol::ListPartitionReassignmentsResponse>
      response;
};

// The phases of a failover, as `squall compare` tells them.
enum class Phase : std::uint8_t {
  elected,     // /controller is this node's
  loaded,      // it knows all topics, partitions and brokers
  decided,     // every partition that can have a leader has one, in its znode
  propagated,  // all live brokers have answered what that made them do
  resigned,    // another controller may be at work
};
[[nodiscard]] std::string_view to_string(Phase phase);
struct PhaseReached {
  Phase phase{};
  ControllerEpoch epoch;
  std::size_t partitions = 0;
};

struct Effects {
  std::vector<ZnodeAsk> znodes;
  std::vector<BrokerGone> gone;  // before the requests below
  std::vector<ControlRequest> controls;
  std::vector<Answer> answers;
  std::vector<PhaseReached> phases;
};

}  // namespace squall::zookeeper
