#include "sim/serve/gateway.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/protocol/api.h"
#include "core/runtime/task.h"
#include "sim/engine/credentials.h"
#include "sim/features/applications/network/relay.h"

namespace squall::scenarios {
namespace {

// How long the last requests of a client that has closed its connection may take.
constexpr Duration close_linger = std::chrono::seconds{30};

OutsideRequest outside_view(const FramedRequest& request) { return {request.frame(), request.sent, request.expects_response}; }

}  // namespace

struct Gateway::Relay {
  explicit Relay(const std::optional<SecuritySpec>& security) : conversation{security ? &*security : nullptr} {}

  KafkaConversation conversation;
  std::string user;
  OutsideConnection info;
  NodeIndex broker = 0;
  OutsideTraffic* traffic = nullptr;  // set by the first request
  RelaySender sender;
  std::optional<Instant> closed_by_client;
  bool wrote_without_acks = false;
  bool ended = false;
  runtime::Connection* connection = nullptr;  // valid while the sender has a world
};

Gateway::RelayPointer Gateway::find(std::uint64_t connection) const {
  const auto found = relays_.find(connection);
  return found == relays_.end() ? nullptr : found->second;
}

bool Gateway::is_congested(std::uint64_t connection) const {
  const RelayPointer relay = find(connection);
  return relay != nullptr && relay->sender.is_full();
}

bool Gateway::has_unconfirmed_writes() const {
  return std::ranges::any_of(relays_, [](const auto& entry) { return entry.second->wrote_without_acks; });
}

void Gateway::open(std::uint64_t connection, NodeIndex broker, std::string_view user) {
  const ServerNode* server = run_.server_at(broker);
  if (server == nullptr) return;  // only in an edited recording
  auto relay = std::make_shared<Relay>(run_.plan.security);
  relay->user = user;
  relay->info = {.id = connection, .client_id = {}, .broker = server->plan->id};
  relay->broker = broker;
  relays_.try_emplace(connection, std::move(relay));
}

void Gateway::receive(std::uint64_t connection, ByteView bytes) {
  const RelayPointer relay = find(connection);
  if (relay == nullptr) return;
  while (!relay->ended) {
    const auto request = relay->conversation.next_request(bytes, run_.now());
    if (!request) {
      warn(request.error());
      return end(*relay);
    }
    if (*request == nullptr) return;
    if (const auto mistake = relay->conversation.take_mistake()) warn(*mistake);
    accept_request(relay, *request);
  }
}

void Gateway::warn(const ClientMistake& mistake) { outside_.warn(mistake.warning()); }

void Gateway::accept_request(const RelayPointer& relay, const KafkaConversation::RequestPointer& request) {
  if (relay->traffic == nullptr) {
    relay->info.client_id = request->client_id;
    const NodeIndex node = nodes_.connect(relay->info.client_id);
    relay->traffic = &traffic_[run_.node_names[node]];
    ++relay->traffic->connections;
    if (run_.target.has_process(node)) start_fiber(relay, node);
  }
  ++relay->traffic->requests;
  relay->traffic->request_bytes += request->bytes.size();
  relay->sender.push(request->bytes);
  relay->wrote_without_acks = relay->wrote_without_acks || !request->expects_response;
  if (request->is(protocol::ApiKey::produce)) history_.allow_outside_records();
  if (!request->is_token) {
    for (const auto& extension : extensions_) extension->request(relay->info, outside_view(*request));
  }
  if (relay->sender.world() == nullptr) return end(*relay);  // a fault has killed the client's node
  relay->sender.wake();
}

void Gateway::start_fiber(const RelayPointer& relay, NodeIndex node) {
  runtime::World& world = run_.target.world(node);
  relay->sender = RelaySender{world};
  relay->sender.start([this, &world, relay] { forward_requests(*relay, world); }, [this, relay] { end(*relay); });
}

void Gateway::forward_requests(Relay& relay, runtime::World& world) {
  auto connected = relay.sender.connect(run_.target.endpoint(relay.broker, ListenerKind::client));
  if (!connected) return;
  if (run_.plan.security && !start_simulated_tls(world, *run_.plan.security, relay.user, *connected)) return;
  runtime::Connection& connection = **connected;
  relay.connection = &connection;
  if (relay.closed_by_client) connection.set_deadline(world.now() + close_linger);
  runtime::Task<void> responses = runtime::start_task(world, "outside-responses", [&] {
    forward_responses(relay, connection);
    end(relay);
  });
  static_cast<void>(relay.sender.write_queue(connection));
  static_cast<void>(connection.end_writing());
  static_cast<void>(responses.join());
}

void Gateway::forward_responses(Relay& relay, runtime::Connection& connection) {
  std::array<std::uint8_t, protocol::frame_size_bytes> size{};
  while (runtime::read_exactly(connection, size)) {
    ByteBuffer frame(load_be<std::uint32_t>(size.data()));
    if (!runtime::read_exactly(connection, frame) || relay.ended) return;
    deliver(relay, frame);
  }
}

void Gateway::deliver(Relay& relay, ByteView frame) {
  const KafkaConversation::RequestPointer request = relay.conversation.match(frame);
  if (request == nullptr) {
    outside_.warn(fmt::format("closed a connection to {}, whose response matches no request", run_.node_names[relay.broker]));
    return end(relay);
  }
  if (const auto mistake = relay.conversation.take_mistake()) warn(*mistake);
  // A SASL token has no header, so the outside must not read it as a request.
  const OutsideResponse response{request->is_token ? OutsideRequest{} : outside_view(*request), frame, run_.now(),
                                 !relay.closed_by_client};
  if (response.delivered) {
    relay.traffic->response_bytes += protocol::frame_size_bytes + frame.size();
    outside_.respond(relay.info.id, response);
  }
  if (request->is_token) return;
  for (const auto& extension : extensions_) extension->response(relay.info, response);
}

void Gateway::close(std::uint64_t connection) {
  const RelayPointer relay = find(connection);
  if (relay == nullptr || relay->closed_by_client) return;
  relay->closed_by_client = run_.now();
  if (relay->sender.world() == nullptr) return end(*relay);
  if (relay->connection != nullptr) relay->connection->set_deadline(relay->sender.world()->now() + close_linger);
  relay->sender.end_input();
}

void Gateway::close_all() {
  while (!relays_.empty()) {
    const RelayPointer relay = relays_.begin()->second;
    if (!relay->closed_by_client) relay->closed_by_client = run_.now();  // no fault is to blame
    end(*relay);
  }
}

// The caller owns a reference to the relay.
void Gateway::end(Relay& relay) {
  if (std::exchange(relay.ended, true)) return;
  relay.sender.cancel();
  outside_.disconnect(relay.info.id);
  if (relay.traffic != nullptr) {
    std::vector<OutsideRequest> unanswered;
    for (const auto& request : relay.conversation.unanswered()) {
      if (!request->is_token) unanswered.push_back(outside_view(*request));
    }
    const OutsideClose close{relay.closed_by_client.value_or(run_.now()), relay.closed_by_client.has_value(), unanswered};
    for (const auto& extension : extensions_) extension->closed(relay.info, close);
  }
  relays_.erase(relay.info.id);
}

}  // namespace squall::scenarios
