// The requests that quorum nodes send to each other; and those that change its voters.
#include "broker/control/quorum_member.h"
#include "broker/handlers/controller/controller_handlers.h"
#include "raft/shell/quorum_node.h"
#include "raft/shell/wire.h"

namespace squall::broker {
namespace {

using protocol::ErrorCode;

struct RaftNode {
  NodeId id;
  const NodeIdentity& identity;
  const QuorumMember& member;
};

raft::WireContext wire_context(const RequestContext& context, const RaftNode& node) {
  return {.cluster_id = node.identity.cluster_id,
          .version = context.version,
          .local = node.id,
          .listener = context.connection.listener->config.name};
}

// Takes a piece of a file as the external bytes of the answer.
void attach(RequestContext& context, log::FileRange&& range) {
  if (range.bytes > 0) context.files.push_back(std::move(range));
}

template <class Answer>
Disposition answer_with(RequestContext& context, const RaftNode& node, const Answer& answer, log::FileRange&& range) {
  const raft::WireContext wire = wire_context(context, node);
  if constexpr (std::is_same_v<Answer, raft::FetchResponse> || std::is_same_v<Answer, raft::FetchSnapshotResponse>) {
    const std::uint64_t bytes = range.bytes;
    attach(context, std::move(range));
    return context.answer(raft::write(answer, wire, bytes));
  } else {
    return context.answer(raft::write(answer, wire));
  }
}

template <class Answer>
Disposition refuse_with(RequestContext& context, const RaftNode& node, ErrorCode code) {
  context.metrics.error(wire(code));
  Answer refusal;
  refusal.error = code;
  return answer_with(context, node, refusal, {});
}

// `Answer` is the core's message of the same kind.
template <class Request, class Answer>
Disposition serve(RequestContext& context, const RaftNode& node) {
  Request message;
  if (!context.decode_body(message)) return Disposition::close;
  context.slot.release();
  auto request = raft::read(message, wire_context(context, node));
  if (!request) return refuse_with<Answer>(context, node, request.error());
  std::uint64_t bytes_max = UINT64_MAX;
  if constexpr (requires { raft::bytes_wanted(message); }) bytes_max = raft::bytes_wanted(message);
  auto answered = node.member.quorum().ask(std::move(*request), bytes_max);
  if (!answered) return Disposition::unanswered;  // the node stops
  const Answer& answer = std::get<Answer>(answered->body);
  context.metrics.error(wire(answer.error));
  context.not_controller = answer.error == ErrorCode::not_leader_or_follower;
  return answer_with(context, node, answer, std::move(answered->bytes));
}

template <class Request, class Answer>
Disposition refuse(RequestContext& context, const RaftNode& node, ErrorCode code) {
  Request message;
  if (!context.decode_body(message)) return Disposition::close;
  return refuse_with<Answer>(context, node, code);
}

template <class Request, class Answer>
ApiHandler quorum_handler(const RaftNode& node, std::int16_t min, std::int16_t max,
                          AclOperation operation = AclOperation::cluster_action) {
  return {.key = Request::api_key,
          .min = min,
          .max = max,
          .advertised_min = min,
          .access = Access::on_cluster(operation),
          .handle = [node](RequestContext& context) { return serve<Request, Answer>(context, node); },
          .refuse = [node](RequestContext& context, ErrorCode code) { return refuse<Request, Answer>(context, node, code); }};
}

}  // namespace

void add_voter_changes(ApiTable& table, const BrokerConfig& config, const NodeIdentity& identity, const QuorumMember& member) {
  const RaftNode node{config.node_id, identity, member};
  table.add(quorum_handler<protocol::AddRaftVoterRequest, raft::AddVoterResponse>(node, 0, 1, AclOperation::alter));
  table.add(quorum_handler<protocol::RemoveRaftVoterRequest, raft::RemoveVoterResponse>(node, 0, 0, AclOperation::alter));
}

void add_raft_apis(ApiTable& table, const BrokerConfig& config, const NodeIdentity& identity, const QuorumMember& member) {
  const RaftNode node{config.node_id, identity, member};
  table.add(quorum_handler<protocol::FetchRequest, raft::FetchResponse>(node, 12, 18));
  table.add(quorum_handler<protocol::VoteRequest, raft::VoteResponse>(node, 0, 2));
  table.add(quorum_handler<protocol::BeginQuorumEpochRequest, raft::BeginQuorumEpochResponse>(node, 0, 1));
  table.add(quorum_handler<protocol::EndQuorumEpochRequest, raft::EndQuorumEpochResponse>(node, 0, 1));
  table.add(quorum_handler<protocol::FetchSnapshotRequest, raft::FetchSnapshotResponse>(node, 0, 1));
  table.add(quorum_handler<protocol::UpdateRaftVoterRequest, raft::UpdateVoterResponse>(node, 0, 0));
}

}  // namespace squall::broker
