// The inside of a Node: its core, what the core wants done, and the fibers that do it.
//
//   driver   carries out the broadcast's disk operations, then lets its messages leave
//   flusher  syncs the log; one sync stands for all wishes that came before it began
//   timer    steps a Tick when one is due
//   and for each connection one that reads and one that writes (client_port.cc, peer_ports.cc)
//
// Shared by the handle and the fibers, so that a dead node unwinds in any order.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/zookeeper/ensemble/server/server.h"
#include "broker/zookeeper/frames.h"
#include "broker/zookeeper/node.h"
#include "broker/zookeeper/store/store.h"
#include "core/runtime/condition.h"
#include "core/runtime/deadline.h"
#include "core/runtime/gate.h"

namespace squall::zookeeper {

// A client or another server, as long as its reading fiber runs.
struct Socket {
  Socket(runtime::World& world, std::unique_ptr<runtime::Connection> its_connection)
      : connection{std::move(its_connection)}, turn{world}, out{world, turn} {}
  // Nothing more is said behind what has been, and the other side has a moment to read that and to end its own stream. Of a
  // link that is being made, nothing at all.
  void end(runtime::World& world) {
    if (!out.ended() && connection != nullptr) {
      connection->set_deadline(runtime::deadline_in(world, std::chrono::seconds{5}));
    }
    out.end();
    turn.notify_all();
    if (connecting) world.cancel(std::exchange(connecting, {}));
  }

  std::unique_ptr<runtime::Connection> connection;  // null: being made
  runtime::FiberId connecting;                      // by whom
  runtime::Condition turn;                          // the core may listen again, or there is less to send
  Outbox out;
};

// The newest word for another server, until it is told.
struct Voice {
  explicit Voice(runtime::World& world) : news{world} {}
  std::optional<Notification> word;
  runtime::Condition news;
  runtime::FiberId connecting;  // who waits for a connection
};

struct NodeState : std::enable_shared_from_this<NodeState> {
  NodeState(runtime::World& its_world, NodeConfig its_config);

  // ---- steps; none of these waits ----
  void start_core(ServerRestored restored);
  void step(const ServerEvent& event);
  void fail(NodeError error);
  void end();
  [[nodiscard]] bool ended() const { return stopping || failure.has_value(); }

  // ---- fibers ----
  template <class Body>
  bool start_fiber(std::string_view name, Body body) {
    auto inside = gate.enter();
    if (!inside) return false;
    world.spawn(name,
                [self = shared_from_this(), leaves = *std::move(inside), run = std::move(body)]() mutable { run(*self); });
    return true;
  }
  void drive();
  void keep_time();
  void keep_flushing();
  void keep_snapshots();

  // ---- effects (driver.cc); may wait; false: nothing more is to be done ----
  bool carry_out(ServerEffects effects);
  bool carry_out_disk(std::vector<DiskOperation>& operations);
  bool carry_out_one(const DiskOperation& operation);
  bool succeeded(const NodeResult<void>& result);
  void send(const MessageTo& message, const ServerEffects& effects);

  // ---- clients (client_port.cc) ----
  void accept_clients();
  void serve_client(std::unique_ptr<runtime::Connection> connection);
  void hear_client(ConnectionId id, Socket& socket, FrameReader& frames);
  void hand_out(std::map<ConnectionId, ClientOutput> outputs);
  [[nodiscard]] std::string answer_command(std::string_view command) const;

  // ---- servers (peer_ports.cc) ----
  void accept_peers(runtime::Listener& listener, void (NodeState::*serve)(std::unique_ptr<runtime::Connection>));
  void hear_votes(std::unique_ptr<runtime::Connection> connection);
  void tell_votes(const PeerConfig& peer, Voice& voice);
  void serve_follower(std::unique_ptr<runtime::Connection> connection);
  void open_link(const OpenLink& open);
  void follow_leader(const OpenLink& open, const std::shared_ptr<Socket>& socket);
  void serve_link(LinkId id, Socket& socket);
  void hear_link(LinkId id, Socket& socket);
  [[nodiscard]] bool hear_snapshot(LinkId id, FrameReader& frames);
  [[nodiscard]] const PeerConfig* peer(ServerId id) const;

  runtime::World& world;
  NodeConfig config;
  Observer* observer = nullptr;  // optional
  std::unique_ptr<Store> store;
  std::unique_ptr<Server> server;
  ServerEffects pending;  // of steps that the driver has not taken up
  std::optional<FlushLog> flush_wish;
  Instant armed = end_of_time;  // when the timer wakes
  std::map<ConnectionId, std::shared_ptr<Socket>> clients;
  std::uint64_t last_client = 0;
  std::map<std::string, std::size_t> clients_of;  // by address
  std::map<LinkId, std::shared_ptr<Socket>> links;
  std::optional<SnapshotFile> received;  // is to be installed, before another one can come
  std::map<ServerId, std::shared_ptr<Voice>> voices;
  std::unique_ptr<runtime::Listener> client_port;
  std::unique_ptr<runtime::Listener> quorum_port;
  std::unique_ptr<runtime::Listener> election_port;
  runtime::Counter& applied_count = world.metrics().counter("squall_zookeeper_transactions_total");
  std::int64_t applied_since_snapshot = 0;
  std::int64_t snapshot_after = 0;  // so many
  Random snapshot_random;
  bool stopping = false;
  std::optional<NodeError> failure;
  runtime::Condition work;       // for the driver
  runtime::Condition time;       // for the timer
  runtime::Condition wishes;     // for the flusher
  runtime::Condition snapshots;  // for who takes them
  runtime::Condition over;       // it has stopped, or failed
  runtime::Gate gate;            // all fibers

 private:
  struct Seen {
    std::string_view role;
    Epoch epoch;
    bool serves = false;
    bool operator==(const Seen&) const = default;
  };
  [[nodiscard]] Seen look() const {
    const Zab& zab = server->zab();
    return {.role = role_name(zab.role()), .epoch = zab.epoch(), .serves = zab.is_broadcasting()};
  }
  void note(const Seen& before);
};

}  // namespace squall::zookeeper
