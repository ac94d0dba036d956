#include "broker/zookeeper/node.h"

#include <fmt/format.h>

#include "broker/zookeeper/node_state.h"
#include "core/base/crc32c.h"
#include "core/runtime/events.h"
#include "core/runtime/metric_page.h"

namespace squall::zookeeper {
namespace {

NodeResult<std::unique_ptr<runtime::Listener>> listen_on(runtime::World& world, const runtime::Endpoint& endpoint,
                                                         std::string_view key) {
  auto listener = world.listen(endpoint);
  if (listener) return std::move(*listener);
  return node_error(ExitCode::bad_usage,
                    fmt::format("cannot listen on {} ({}): {}; choose another port, or stop the process that uses it",
                                to_string(endpoint), key, to_string(listener.error())));
}

}  // namespace

NodeState::NodeState(runtime::World& its_world, NodeConfig its_config)
    : world{its_world},
      config{std::move(its_config)},
      snapshot_random{its_world.fork_random("ensemble snapshots")},
      work{its_world},
      time{its_world},
      wishes{its_world},
      snapshots{its_world},
      over{its_world},
      gate{its_world} {}

Node::Node(runtime::World& world, NodeConfig config, Observer* observer)
    : state_{std::make_shared<NodeState>(world, std::move(config))} {
  state_->observer = observer;
  world.metrics().watch_directory(state_->config.data_dir);
  collector_ = world.metrics().add_collector([this](runtime::MetricPage& page) { collect(page); });
}

Node::~Node() = default;

NodeResult<void> Node::start() {
  NodeState& node = *state_;
  ServerRestored restored;
  auto store = Store::open(node.world, node.config.data_dir, restored);
  if (!store) return std::unexpected(std::move(store.error()));
  node.store = std::move(*store);

  auto client_port = listen_on(node.world, node.config.client, "clientPort");
  if (!client_port) return std::unexpected(std::move(client_port.error()));
  node.client_port = std::move(*client_port);
  if (const PeerConfig* own = node.peer(node.config.id)) {
    const std::string key = fmt::format("server.{}", own->id);
    const std::string host = node.config.peers_on_all_addresses ? std::string{} : own->host;
    auto quorum_port = listen_on(node.world, {.host = host, .port = own->quorum_port}, key);
    if (!quorum_port) return std::unexpected(std::move(quorum_port.error()));
    node.quorum_port = std::move(*quorum_port);
    auto election_port = listen_on(node.world, {.host = host, .port = own->election_port}, key);
    if (!election_port) return std::unexpected(std::move(election_port.error()));
    node.election_port = std::move(*election_port);
    node.quorum_port->set_priority(runtime::AcceptPriority::high);
    node.election_port->set_priority(runtime::AcceptPriority::high);
  }
  if (node.stopping) return node_error(ExitCode::internal_error, "the server was stopped during startup");

  for (const PeerConfig& peer : node.config.peers) {
    if (peer.id != node.config.id) node.voices[peer.id] = std::make_shared<Voice>(node.world);
  }
  const std::int64_t half = std::max<std::int64_t>(node.config.snap_count / 2, 1);
  node.snapshot_after = node.snapshot_random.between(half, 2 * half);
  node.world.emit(runtime::EventName::node_started, {{"node_id", node.config.id.value()}});
  node.start_core(std::move(restored));

  node.start_fiber("zookeeper driver", [](NodeState& self) { self.drive(); });
  node.start_fiber("zookeeper flusher", [](NodeState& self) { self.keep_flushing(); });
  node.start_fiber("zookeeper snapshots", [](NodeState& self) { self.keep_snapshots(); });
  node.start_fiber("zookeeper timer", [](NodeState& self) { self.keep_time(); });
  node.start_fiber("zookeeper clients", [](NodeState& self) { self.accept_clients(); });
  if (node.quorum_port == nullptr) return {};
  node.start_fiber("zookeeper followers",
                   [](NodeState& self) { self.accept_peers(*self.quorum_port, &NodeState::serve_follower); });
  node.start_fiber("zookeeper votes", [](NodeState& self) { self.accept_peers(*self.election_port, &NodeState::hear_votes); });
  for (const PeerConfig& peer : node.config.peers) {
    const auto voice = node.voices.find(peer.id);
    if (voice == node.voices.end()) continue;
    node.start_fiber("zookeeper voice", [&peer, own = voice->second](NodeState& self) { self.tell_votes(peer, *own); });
  }
  return {};
}

void Node::stop() {
  NodeState& node = *state_;
  if (std::exchange(node.stopping, true)) return;
  node.end();
  node.gate.close_and_wait();
  if (node.store != nullptr && !node.failure) {
    if (const auto flushed = node.store->flush(); !flushed) node.failure = flushed.error();
  }
  node.store = nullptr;
  node.world.emit(runtime::EventName::node_stopped, {{"node_id", node.config.id.value()}});
}

std::optional<NodeError> Node::wait_until_failed() {
  NodeState& node = *state_;
  node.over.wait([&] { return node.ended(); });
  return node.failure;
}

Node::Standing Node::standing() const {
  const NodeState& node = *state_;
  if (node.server == nullptr || node.ended()) return {};
  const Zab& zab = node.server->zab();
  const Tree& tree = node.server->tree();
  return {.role = static_cast<Role>(zab.role().index()),
          .serves = zab.is_broadcasting(),
          .leader = zab.leader(),
          .epoch = zab.epoch(),
          .applied = tree.applied(),
          .sessions = tree.sessions().size(),
          .connections = node.server->connections(),
          .znodes = tree.size()};
}

void Node::collect(runtime::MetricPage& page) const {
  const Standing now = standing();
  page.family("squall_node_info")
      .add(runtime::Labels{}
               .with("node_id", state_->config.id.value())
               .with("roles", "zookeeper")
               .with("metadata_mode", "zookeeper")
               .with("endpoint", to_string(client_endpoint())),
           1);
  page.set("squall_node_ready", now.serves);
  page.set("squall_zookeeper_leader", now.role == Role::looking ? -1 : now.leader.value());
  page.set("squall_zookeeper_is_leader", now.serves && now.role == Role::leading);
  page.set("squall_zookeeper_epoch", now.epoch.value());
  page.set("squall_zookeeper_sessions", now.sessions);
  page.set("squall_zookeeper_connections", now.connections);
  page.set("squall_zookeeper_znodes", now.znodes);
}

std::uint32_t Node::digest() const {
  if (state_->server == nullptr) return 0;
  ImageWriter writer{state_->server->tree().image()};
  std::uint32_t digest = 0;
  for (ByteBuffer piece; writer.next(piece); piece.clear()) digest = crc32c(piece, digest);
  return digest;
}

runtime::Endpoint Node::client_endpoint() const {
  return state_->client_port == nullptr ? runtime::Endpoint{} : state_->client_port->local();
}

}  // namespace squall::zookeeper
