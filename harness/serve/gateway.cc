#include "harness/serve/gateway.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <utility>

#include "protocol/api.h"
#include "protocol/request.h"
#include "runtime/task.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t frame_size_bytes = 4;
constexpr std::size_t outside_request_min = 8;  // API key, version and correlation id
constexpr std::size_t outside_request_max = std::size_t{128} << 20U;
constexpr std::size_t congested_bytes = std::size_t{1} << 20U;
// The client believes that it is connected, so the simulated connect must not back off as TCP does.
constexpr Duration connect_attempt = std::chrono::seconds{1};
// How long the last requests of a client that has closed its connection may take.
constexpr Duration close_linger = std::chrono::seconds{30};

// `reader` is at the start of the body.
bool is_produce_without_acks(const protocol::RequestHeader& header, protocol::Reader& reader) {
  const protocol::ApiInfo& produce = protocol::api_info(protocol::ApiKey::produce);
  if (header.request_api_key != std::to_underlying(produce.key) || !produce.served().contains(header.request_api_version)) {
    return false;
  }
  std::optional<std::string> transactional_id;
  reader.string(transactional_id, header.request_api_version >= produce.first_flexible, true);
  return reader.integer<std::int16_t>() == 0 && !reader.failed();
}

}  // namespace

struct Gateway::Request {
  ByteBuffer bytes;  // with the size
  Instant sent{};
  std::int32_t correlation_id = 0;
  bool expects_response = true;

  [[nodiscard]] OutsideRequest view() const { return {ByteView{bytes}.subspan(frame_size_bytes), sent, expects_response}; }
};

struct Gateway::Relay {
  OutsideConnection info;
  NodeIndex broker = 0;
  OutsideTraffic* traffic = nullptr;  // set by the first request
  ByteBuffer partial;                 // the start of the next request
  std::deque<std::shared_ptr<const Request>> unsent;
  std::size_t unsent_bytes = 0;
  std::deque<std::shared_ptr<const Request>> unanswered;
  std::optional<Instant> closed_by_client;
  bool wrote_without_acks = false;
  bool ended = false;
  // Each is null before and after its lifetime.
  runtime::World* world = nullptr;
  runtime::Connection* connection = nullptr;
  runtime::FiberId fiber;
};

Gateway::RelayPointer Gateway::find(std::uint64_t connection) const {
  const auto found = relays_.find(connection);
  return found == relays_.end() ? nullptr : found->second;
}

bool Gateway::is_congested(std::uint64_t connection) const {
  const RelayPointer relay = find(connection);
  return relay != nullptr && relay->unsent_bytes >= congested_bytes;
}

bool Gateway::has_unconfirmed_writes() const {
  return std::ranges::any_of(relays_, [](const auto& entry) { return entry.second->wrote_without_acks; });
}

void Gateway::open(std::uint64_t connection, NodeIndex broker) {
  const ServerNode* server = run_.server_at(broker);
  if (server == nullptr) return;  // only in an edited recording
  auto relay = std::make_shared<Relay>();
  relay->info = {.id = connection, .client_id = {}, .broker = server->plan->id};
  relay->broker = broker;
  relays_.try_emplace(connection, std::move(relay));
}

void Gateway::receive(std::uint64_t connection, ByteView bytes) {
  const RelayPointer relay = find(connection);
  if (relay == nullptr) return;
  ByteBuffer& buffer = relay->partial;
  buffer.insert(buffer.end(), bytes.begin(), bytes.end());
  ByteView rest = buffer;
  while (rest.size() >= frame_size_bytes && !relay->ended) {
    const std::size_t size = load_be<std::uint32_t>(rest.data());
    if (size < outside_request_min || size > outside_request_max) {
      return reject(*relay, fmt::format("a request claims to have {} bytes", size));
    }
    if (rest.size() < frame_size_bytes + size) break;
    accept_request(relay, rest.first(frame_size_bytes + size));
    rest = rest.subspan(frame_size_bytes + size);
  }
  buffer.erase(buffer.begin(), buffer.end() - std::ssize(rest));
}

void Gateway::reject(Relay& relay, std::string_view why) {
  outside_.warn(
      fmt::format("closed a connection to {}: {}; clients must speak Kafka's protocol with security.protocol=PLAINTEXT",
                  run_.node_names[relay.broker], why));
  end(relay);
}

void Gateway::accept_request(const RelayPointer& relay, ByteView frame) {
  // The broker judges whether the request is valid.
  protocol::Reader reader{frame.subspan(frame_size_bytes)};
  protocol::RequestHeader header;
  const bool has_header = protocol::decode_request_header(reader, header).has_value();
  const auto request =
      std::make_shared<const Request>(Request{.bytes = {frame.begin(), frame.end()},
                                              .sent = run_.now(),
                                              .correlation_id = load_be<std::int32_t>(frame.data() + frame_size_bytes + 4),
                                              .expects_response = !has_header || !is_produce_without_acks(header, reader)});
  if (relay->traffic == nullptr) {
    relay->info.client_id = header.client_id.value_or("");
    const NodeIndex node = nodes_.connect(relay->info.client_id);
    relay->traffic = &traffic_[run_.node_names[node]];
    ++relay->traffic->connections;
    if (run_.target.has_process(node)) start_fiber(relay, node);
  }
  ++relay->traffic->requests;
  relay->traffic->request_bytes += frame.size();
  relay->unsent.push_back(request);
  relay->unsent_bytes += frame.size();
  if (request->expects_response) relay->unanswered.push_back(request);
  relay->wrote_without_acks = relay->wrote_without_acks || !request->expects_response;
  if (has_header && header.request_api_key == std::to_underlying(protocol::ApiKey::produce)) {
    history_.allow_outside_records();
  }
  for (const auto& extension : extensions_) extension->request(relay->info, request->view());
  if (relay->world == nullptr) return end(*relay);  // a fault has killed the client's node
  relay->world->unpark(relay->fiber);
}

void Gateway::start_fiber(const RelayPointer& relay, NodeIndex node) {
  runtime::World& world = run_.target.world(node);
  // The deleter also runs if the node is killed before the fiber starts.
  const auto finish = [this, relay](Relay* /*same*/) {
    relay->world = nullptr;
    relay->connection = nullptr;
    end(*relay);
  };
  relay->world = &world;
  relay->fiber = world.spawn("outside-requests",
                             [this, &world, owned = RelayPointer{relay.get(), finish}] { forward_requests(*owned, world); });
}

void Gateway::forward_requests(Relay& relay, runtime::World& world) {
  const runtime::Endpoint endpoint = run_.target.endpoint(relay.broker, ListenerKind::client);
  auto connected = world.connect(endpoint, world.now() + connect_attempt);
  while (!connected && connected.error() == runtime::IoError::timed_out && !relay.closed_by_client) {
    connected = world.connect(endpoint, world.now() + connect_attempt);
  }
  if (!connected) return;
  runtime::Connection& connection = **connected;
  relay.connection = &connection;
  if (relay.closed_by_client) connection.set_deadline(world.now() + close_linger);
  runtime::Task<void> responses = runtime::start_task(world, "outside-responses", [&] {
    forward_responses(relay, connection);
    end(relay);
  });
  while (!relay.ended && !(relay.unsent.empty() && relay.closed_by_client)) {
    if (relay.unsent.empty()) {
      world.park();
      continue;
    }
    const std::shared_ptr<const Request> request = relay.unsent.front();
    if (!runtime::write_all(connection, request->bytes)) break;
    relay.unsent.pop_front();
    relay.unsent_bytes -= request->bytes.size();
  }
  static_cast<void>(connection.end_writing());
  static_cast<void>(responses.join());
}

void Gateway::forward_responses(Relay& relay, runtime::Connection& connection) {
  std::array<std::uint8_t, frame_size_bytes> size{};
  while (runtime::read_exactly(connection, size)) {
    ByteBuffer frame(load_be<std::uint32_t>(size.data()));
    if (frame.size() < sizeof(std::int32_t) || !runtime::read_exactly(connection, frame) || relay.ended) return;
    deliver(relay, frame);
  }
}

void Gateway::deliver(Relay& relay, ByteView frame) {
  const auto correlation_id = load_be<std::int32_t>(frame.data());
  const auto found = std::ranges::find(relay.unanswered, correlation_id, &Request::correlation_id);
  if (found == relay.unanswered.end()) return reject(relay, "the broker sent a response that matches no request");
  const std::shared_ptr<const Request> request = std::move(*found);
  relay.unanswered.erase(found);
  const OutsideResponse response{request->view(), frame, run_.now(), !relay.closed_by_client};
  if (response.delivered) {
    relay.traffic->response_bytes += frame_size_bytes + frame.size();
    outside_.respond(relay.info.id, response);
  }
  for (const auto& extension : extensions_) extension->response(relay.info, response);
}

void Gateway::close(std::uint64_t connection) {
  const RelayPointer relay = find(connection);
  if (relay == nullptr || relay->closed_by_client) return;
  relay->closed_by_client = run_.now();
  if (relay->world == nullptr) return end(*relay);
  if (relay->connection != nullptr) relay->connection->set_deadline(relay->world->now() + close_linger);
  relay->world->unpark(relay->fiber);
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
  if (relay.world != nullptr) relay.world->cancel(relay.fiber);
  outside_.disconnect(relay.info.id);
  if (relay.traffic != nullptr) {
    std::vector<OutsideRequest> unanswered;
    unanswered.reserve(relay.unanswered.size());
    for (const auto& request : relay.unanswered) unanswered.push_back(request->view());
    const OutsideClose close{relay.closed_by_client.value_or(run_.now()), relay.closed_by_client.has_value(), unanswered};
    for (const auto& extension : extensions_) extension->closed(relay.info, close);
  }
  relays_.erase(relay.info.id);
}

}  // namespace squall::scenarios
