#include "sim/features/quorum/nodes/quorum_message_monitor.h"

#include <limits>
#include <tuple>
#include <utility>

#include "raft/shell/wire.h"

namespace squall::scenarios {
namespace {

constexpr raft::WireContext newest_wire_version{.cluster_id = "cluster", .version = std::numeric_limits<std::int16_t>::max()};

// The fields of a message that hold an epoch.
auto epoch_fields(const raft::VoteRequest& request) { return std::tie(request.epoch, request.last); }
auto epoch_fields(const raft::BeginQuorumEpochRequest& request) { return std::tie(request.epoch); }
auto epoch_fields(const raft::EndQuorumEpochRequest& request) { return std::tie(request.epoch); }
auto epoch_fields(const raft::FetchRequest& request) { return std::tie(request.epoch, request.position); }
auto epoch_fields(const raft::FetchSnapshotRequest& request) { return std::tie(request.epoch, request.id); }
auto epoch_fields(const raft::UpdateVoterRequest& request) { return std::tie(request.epoch); }
auto epoch_fields(const raft::FetchResponse& response) {
  return std::tie(response.current.epoch, response.diverging, response.snapshot);
}
auto epoch_fields(const raft::FetchSnapshotResponse& response) { return std::tie(response.current.epoch, response.id); }
template <class Response>
auto epoch_fields(const Response& response) {
  return std::tie(response.current.epoch);
}

template <class Request>
bool request_keeps_epochs(const Request& request) {
  const auto encoded = [&] {
    if constexpr (std::is_same_v<Request, raft::FetchRequest> || std::is_same_v<Request, raft::FetchSnapshotRequest>) {
      return raft::write(request, newest_wire_version.cluster_id, 1);
    } else {
      return raft::write(request, newest_wire_version.cluster_id);
    }
  }();
  const auto decoded = raft::read(encoded, newest_wire_version);
  return decoded && epoch_fields(*decoded) == epoch_fields(request);
}

template <class Response>
bool response_keeps_epochs(const Response& response) {
  const auto encoded = [&] {
    if constexpr (std::is_same_v<Response, raft::FetchResponse> || std::is_same_v<Response, raft::FetchSnapshotResponse>) {
      return raft::write(response, newest_wire_version, 0);
    } else {
      return raft::write(response, newest_wire_version);
    }
  }();
  const auto decoded = raft::read(encoded, newest_wire_version.listener);
  return decoded && epoch_fields(*decoded) == epoch_fields(response);
}

}  // namespace

void QuorumMessageMonitor::stepped(const raft::Event& event, const QuorumPosition& before, const QuorumPosition& after) {
  if (const auto* request = std::get_if<raft::RequestReceived>(&event)) {
    const auto note = [&](const auto& body) {
      if constexpr (requires { body.epoch; }) unanswered_[request->token] = {body.epoch, before.epoch};
    };
    std::visit(note, request->body);
  }
  // A node that is elected in this step appends its own record.
  if (after.log_end == before.log_end || after.is_leader != before.is_leader) return;
  if (const auto* proposal = std::get_if<raft::Propose>(&event)) {
    check_.expect(proposal->epoch == after.epoch || !after.is_leader || after.epoch != before.epoch, "stale_proposal",
                  {.node = node_}, "{} leads epoch {}, but appended a proposal of epoch {}", node_, after.epoch,
                  proposal->epoch);
  }
  const auto* response = std::get_if<raft::ResponseReceived>(&event);
  if (const auto* fetch = response == nullptr ? nullptr : std::get_if<raft::FetchResponse>(&response->body)) {
    check_.expect(fetch->current.epoch == before.epoch || after.is_leader, "stale_fetch_response", {.node = node_},
                  "{} is in epoch {}, but applied a Fetch response of epoch {}", node_, before.epoch, fetch->current.epoch);
  }
}

void QuorumMessageMonitor::sending(const raft::OutboundRequest& request) {
  const auto* fetch = std::get_if<raft::FetchRequest>(&request.body);
  if (fetch != nullptr && std::exchange(encoded_request_, fetch->epoch) == fetch->epoch) return;
  const auto check = [&](const auto& body) {
    if constexpr (requires { body.epoch; }) {
      check_.expect(request_keeps_epochs(body), "request_encoding", {.node = node_},
                    "{} sends a quorum request in epoch {} whose encoding loses an epoch", node_, body.epoch);
    }
  };
  std::visit(check, request.body);
}

void QuorumMessageMonitor::sending(const raft::OutboundResponse& response) {
  const auto entry = unanswered_.extract(response.token);
  if (entry.empty()) return;
  const Received received = entry.mapped();
  const auto* fetch = std::get_if<raft::FetchResponse>(&response.body);
  const bool is_repetition = fetch != nullptr && !fetch->diverging && !fetch->snapshot &&
                             std::exchange(encoded_response_, fetch->current.epoch) == fetch->current.epoch;
  const auto check = [&](const auto& body) {
    if constexpr (requires { body.current; }) {
      const LeaderEpoch epoch = body.current.epoch;
      check_.expect(epoch >= received.own && (body.error != raft::ErrorCode::none || epoch == received.requested),
                    "response_epoch", {.node = node_},
                    "{} was in epoch {}, and responds to a quorum request of epoch {} with {} and epoch {}", node_,
                    received.own, received.requested, protocol::to_string(body.error), epoch);
      check_.expect(is_repetition || response_keeps_epochs(body), "response_encoding", {.node = node_},
                    "{} sends a quorum response in epoch {} whose encoding loses an epoch", node_, epoch);
    }
  };
  std::visit(check, response.body);
}

}  // namespace squall::scenarios
