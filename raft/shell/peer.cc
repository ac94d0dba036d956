#include "raft/shell/peer.h"

#include <algorithm>
#include <limits>
#include <type_traits>
#include <utility>

#include "core/base/overloaded.h"
#include "core/base/reached.h"
#include "core/client/connector.h"
#include "core/runtime/condition.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "core/runtime/gate.h"
#include "core/runtime/peer_call.h"
#include "raft/shell/wire.h"

namespace squall::raft {
namespace {

std::int32_t as_limit(std::size_t bytes) {
  return static_cast<std::int32_t>(std::min<std::size_t>(bytes, std::numeric_limits<std::int32_t>::max()));
}

}  // namespace

struct Peer::State : std::enable_shared_from_this<State> {
  struct Job {
    OutboundRequest request;
    runtime::Endpoint endpoint;
  };

  State(runtime::World& its_world, PeerOptions its_options, std::function<void(PeerReply)> its_on_reply)
      : world{its_world},
        options{std::move(its_options)},
        on_reply{std::move(its_on_reply)},
        work{its_world},
        fibers{its_world} {}

  void start_fiber();
  void give_up();
  void unreachable(const runtime::Endpoint& endpoint, std::string_view error);
  void serve(std::uint64_t its_turn);
  [[nodiscard]] std::shared_ptr<client::Connection> connect(const runtime::Endpoint& endpoint, std::uint64_t its_turn);
  [[nodiscard]] PeerReply exchange(const OutboundRequest& request, client::Connection& with);

  template <class Request, class Read>
  void call(client::Connection& with, const Request& message, Duration patience, PeerReply& reply, Read read_answer);

  runtime::World& world;
  PeerOptions options;
  bool is_single_use = false;  // `connection` leads to another node or cluster
  std::function<void(PeerReply)> on_reply;
  runtime::Condition work;
  runtime::Gate fibers;
  std::optional<Job> next;
  client::Connector connector{world};
  std::shared_ptr<client::Connection> connection;
  std::optional<runtime::Endpoint> connecting;  // what a connection is being made to
  std::optional<Instant> told;                  // when it was last told to be unreachable
  Instant refused_at = Instant::min();
  runtime::FiberId fiber;
  std::uint64_t turn = 0;  // counts the fibers: one that was given up changes nothing here any more
  bool busy = false;       // with a request
  bool stopped = false;
};

void Peer::State::start_fiber() {
  auto inside = fibers.enter();
  if (!inside) return;
  // It leaves when the fiber ends, however that comes.
  fiber = world.spawn("quorum peer",
                      [self = shared_from_this(), leaves = *std::move(inside), its_turn = turn] { self->serve(its_turn); });
}

void Peer::State::give_up() {
  ++turn;
  busy = false;
  if (const auto silent = std::exchange(connecting, std::nullopt); silent && !stopped) unreachable(*silent, "timed out");
  // Over a slow link, another set-up would use up the next request's time too. So that request follows on this connection,
  // which drops the late response, or breaks if there is none.
  if (connection != nullptr && (stopped || !connector.is_slow(connection->endpoint()))) {
    std::exchange(connection, nullptr)->close();
  }
  world.cancel(std::exchange(fiber, {}));
}

void Peer::State::unreachable(const runtime::Endpoint& endpoint, std::string_view error) {
  constexpr Duration interval = std::chrono::minutes{1};
  const Instant now = world.now();
  if (told && now - *told < interval) return;
  told = now;
  world.emit(
      runtime::EventName::voter_unreachable,
      {{"node_id", options.node.value()}, {"host", endpoint.host}, {"port", std::int64_t{endpoint.port}}, {"error", error}});
}

void Peer::State::serve(std::uint64_t its_turn) {
  while (turn == its_turn && !stopped) {
    if (!next) {
      work.wait();
      continue;
    }
    const Job job = *std::exchange(next, std::nullopt);
    busy = true;
    PeerReply reply{.id = job.request.id, .body = std::nullopt, .storage = {}, .bytes = {}};
    runtime::PeerCall measured{world, runtime::PeerChannel::quorum, options.node.value()};
    const std::shared_ptr<client::Connection> with = connect(job.endpoint, its_turn);
    if (turn != its_turn) return;
    if (with != nullptr) reply = exchange(job.request, *with);
    if (turn != its_turn) return;
    if (reply.body) measured.answered();
    busy = false;
    on_reply(std::move(reply));
  }
}

std::shared_ptr<client::Connection> Peer::State::connect(const runtime::Endpoint& endpoint, std::uint64_t its_turn) {
  if (connection != nullptr && !connection->broken() && connection->endpoint() == endpoint && !is_single_use) return connection;
  if (auto old = std::exchange(connection, nullptr)) old->close();
  client::ConnectionOptions how;
  how.client_id = options.client_id;
  how.security = options.security;
  (options.reconnects_early ? how.setup_timeout : how.handshake_timeout) = options.request_timeout;
  how.request_timeout = options.request_timeout + options.fetch_wait_max;
  how.expected = {std::make_shared<const std::string>(options.cluster_id), options.node};
  connecting = endpoint;
  auto opened = connector.open(endpoint, how);
  // Only the response to a request tells another cluster from another node. The connection must not outlast that request,
  // because the name may lead to the right node by the next one.
  const bool is_misrouted = !opened && client::is_misrouted(opened.error());
  if (is_misrouted && turn == its_turn) {
    reached<"quorum: a connection reaches another node">();
    how.expected = {};
    opened = client::Connection::open(world, endpoint, how);
  }
  if (turn != its_turn) return nullptr;
  connecting.reset();
  refused_at = !opened && opened.error().failure == client::Failure::disconnected ? world.now() : Instant::min();
  if (!opened) unreachable(endpoint, opened.error().to_string());
  if (!opened) return nullptr;
  connection = *std::move(opened);
  is_single_use = is_misrouted;
  return connection;
}

// The answer is waited for as long as the request may take; then the connection is of no use any more.
template <class Request, class Read>
void Peer::State::call(client::Connection& with, const Request& message, Duration patience, PeerReply& reply,
                       Read read_answer) {
  client::ResponseBody body;
  auto response = with.call(message, body, runtime::deadline_in(world, patience));
  if (!response) {
    const bool unsupported = response.error().failure == client::Failure::unsupported;
    if (!unsupported) with.close();
    if constexpr (std::is_same_v<Request, protocol::VoteRequest>) {
      // It votes, but knows no pre-votes: the core is to know, or it would ask for them for ever.
      const bool votes = with.versions().choose<protocol::VoteRequest>().has_value();
      if (unsupported && votes) reply.body = VoteResponse{.error = ErrorCode::unsupported_version};
    }
    return;
  }
  if (auto answer = read_answer(*response)) {
    reply.body = *std::move(answer);
    reply.storage = std::move(body.storage);
  } else {
    reply.bytes = {};
  }
}

PeerReply Peer::State::exchange(const OutboundRequest& request, client::Connection& with) {
  PeerReply reply{.id = request.id, .body = std::nullopt, .storage = {}, .bytes = {}};
  const std::string& cluster = options.cluster_id;
  const std::int32_t limit = as_limit(options.fetch_bytes_max);
  const Duration patience = options.request_timeout;
  const auto plain = [&](const auto& message) {
    call(with, message, patience, reply, [](const auto& response) { return read(response); });
  };
  const auto telling = [&](const auto& message) {
    call(with, message, patience, reply, [&](const auto& response) { return read(response, options.listener); });
  };
  const auto carrying = [&](const auto& message, Duration wait_max) {
    call(with, message, patience + wait_max, reply,
         [&](const auto& response) { return read(response, options.listener, &reply.bytes); });
  };
  std::visit(Overloaded{
                 [&](const VoteRequest& body) { telling(write(body, cluster)); },
                 [&](const BeginQuorumEpochRequest& body) { telling(write(body, cluster)); },
                 [&](const EndQuorumEpochRequest& body) { telling(write(body, cluster)); },
                 [&](const FetchRequest& body) { carrying(write(body, cluster, limit), body.wait_max); },
                 [&](const FetchSnapshotRequest& body) { carrying(write(body, cluster, limit), Duration{0}); },
                 [&](const ApiVersionsRequest&) {
                   plain(protocol::ApiVersionsRequest{
                       .client_software_name = "squall", .client_software_version = "0.1", .cluster_id = std::nullopt});
                 },
                 [&](const AddVoterRequest& body) {
                   plain(write(body, cluster, static_cast<std::int32_t>(to_ms(options.request_timeout))));
                 },
                 [&](const RemoveVoterRequest& body) { plain(write(body, cluster)); },
                 [&](const UpdateVoterRequest& body) { telling(write(body, cluster)); },
             },
             request.body);
  return reply;
}

// ---- the handle ----

Peer::Peer(runtime::World& world, PeerOptions options, std::function<void(PeerReply)> on_reply)
    : state_{std::make_shared<State>(world, std::move(options), std::move(on_reply))} {}

Peer::~Peer() { stop(); }

void Peer::send(OutboundRequest request, const runtime::Endpoint& endpoint) {
  State& state = *state_;
  if (state.stopped) return;
  if (state.busy) state.give_up();
  state.next = State::Job{.request = std::move(request), .endpoint = endpoint};
  if (!state.fiber) state.start_fiber();
  state.work.notify_all();
}

Instant Peer::refused_at() const { return state_->refused_at; }

void Peer::stop() {
  State& state = *state_;
  if (state.stopped) return;
  state.stopped = true;
  state.give_up();
  state.connector.cancel();
  state.next.reset();
}

void Peer::wait() {
  const std::shared_ptr<State> state = state_;
  state->fibers.close_and_wait();
}

}  // namespace squall::raft
