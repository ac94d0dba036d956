// Clients' connections: frames to the core, answers back.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "broker/zookeeper/node_state.h"
#include "core/runtime/cost.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "core/runtime/task.h"

namespace squall::zookeeper {
namespace {

// A client says who it is within this time.
constexpr Duration greeting_patience = std::chrono::seconds{10};
// One that asks and does not read is not heard any more, and then given up.
constexpr std::size_t unread_bytes_soft = std::size_t{4} << 20;
constexpr std::size_t unread_bytes_max = std::size_t{256} << 20;
constexpr std::size_t command_bytes = 4;

// Waits until the other side has read everything and ended its own stream, or the deadline that has been set: whoever still
// sends would have the last words taken away from him by a reset.
void part_from(runtime::Connection& connection) {
  std::array<std::uint8_t, 1024> rest{};
  for (auto got = connection.read(rest); got && *got > 0; got = connection.read(rest)) {
  }
  connection.close();
}

}  // namespace

void NodeState::accept_clients() {
  while (true) {
    auto connection = client_port->accept();
    if (!connection) {
      if (ended() || connection.error() == runtime::IoError::closed) return;
      runtime::sleep_for(world, std::chrono::milliseconds{50});  // out of descriptors, or a peer that was gone already
      continue;
    }
    world.charge(runtime::Cost::connection, 1);
    const std::string host = (*connection)->peer().host;
    std::size_t& of_host = clients_of[host];
    if (config.client_connections_max > 0 && of_host >= static_cast<std::size_t>(config.client_connections_max)) {
      world.emit(runtime::EventName::request_rejected, {{"reason", "too-many-connections"}, {"peer", host}});
      continue;
    }
    ++of_host;
    start_fiber("zookeeper client",
                [socket = std::move(*connection)](NodeState& self) mutable { self.serve_client(std::move(socket)); });
  }
}

void NodeState::serve_client(std::unique_ptr<runtime::Connection> connection) {
  // Undone however the fiber ends.
  struct Entry {
    NodeState& node;
    ConnectionId id;
    std::string host;
    ~Entry() {
      node.clients.erase(id);
      if (--node.clients_of[host] == 0) node.clients_of.erase(host);
    }
  };
  if (ended()) return;
  const ConnectionId id{++last_client};
  const Entry entry{*this, id, connection->peer().host};
  const auto socket = std::make_shared<Socket>(world, std::move(connection));
  clients[id] = socket;
  socket->connection->set_deadline(runtime::deadline_in(world, greeting_patience));
  FrameReader frames{*socket->connection, config.frame_bytes_max};
  const auto first = frames.peek(command_bytes);
  if (!first) return;
  if (const std::string answer = answer_command(as_text(*first)); !answer.empty()) {
    if (!runtime::write_all(*socket->connection, as_bytes(answer))) return;
    (void)socket->connection->end_writing();
    return part_from(*socket->connection);
  }
  auto writer = runtime::start_task(world, "zookeeper answers", [socket] { socket->out.run(*socket->connection); });
  step(ClientConnected{id});
  hear_client(id, *socket, frames);
  step(ClientGone{id});
  socket->end(world);
  (void)writer.join();
  part_from(*socket->connection);
}

void NodeState::hear_client(ConnectionId id, Socket& socket, FrameReader& frames) {
  while (!ended()) {
    while (!socket.out.ended() && (!server->listens_to(id) || socket.out.bytes() > unread_bytes_soft)) socket.turn.wait();
    if (socket.out.ended()) return;
    if (const auto silence = server->silence_max(id)) socket.connection->set_deadline(runtime::deadline_in(world, *silence));
    const auto frame = frames.next();
    if (!frame) {
      if (frame.error() == runtime::IoError::invalid_argument) {
        world.emit(runtime::EventName::request_rejected, {{"reason", "bad-frame"}, {"peer", socket.connection->peer().host}});
      }
      return;
    }
    world.charge(runtime::Cost::ensemble_message, 1);
    step(ClientSaid{.connection = id, .frame = *frame});
  }
}

void NodeState::hand_out(std::map<ConnectionId, ClientOutput> outputs) {
  for (const auto& [id, output] : outputs) {
    const auto found = clients.find(id);
    if (found == clients.end()) continue;
    Socket& socket = *found->second;
    socket.out.add(output.bytes);
    if (socket.out.bytes() > unread_bytes_max) socket.connection->close();
    if (output.close) socket.end(world);
    socket.turn.notify_all();
  }
}

// ---- four-letter words, for operators ----

std::string NodeState::answer_command(std::string_view command) const {
  constexpr std::array<std::string_view, 6> served{"ruok", "srvr", "mntr", "stat", "conf", "isro"};
  constexpr std::array<std::string_view, 12> others{"cons", "crst", "dirs", "dump", "envi", "gtmk",
                                                    "hash", "srst", "stmk", "wchc", "wchp", "wchs"};
  const bool is_served = std::ranges::count(served, command) > 0;
  if (!is_served && std::ranges::count(others, command) == 0) return {};
  // ZooKeeper always permits srvr, which its zkServer.sh needs.
  if (command != "srvr" && !config.commands.contains("*") && !config.commands.contains(std::string{command})) {
    return fmt::format("{} is not executed because it is not in the whitelist.\n", command);
  }
  if (!is_served) return fmt::format("{} is not supported by this server.\n", command);
  if (command == "ruok") return "imok";
  const Zab& zab = server->zab();
  if (command == "isro") return zab.is_broadcasting() ? "rw" : "null";
  if (!zab.is_broadcasting()) return "This ZooKeeper instance is not currently serving requests\n";
  const std::string_view mode = config.peers.empty() ? "standalone" : zab.may_propose() ? "leader" : "follower";
  const Tree& tree = server->tree();
  if (command == "conf") {
    return fmt::format(
        "clientPort={}\ndataDir={}\ntickTime={}\nmaxClientCnxns={}\nminSessionTimeout={}\nmaxSessionTimeout={}\nserverId={}\n",
        client_port->local().port, config.data_dir, to_ms(config.tick_time), config.client_connections_max,
        to_ms(config.timeout_min()), to_ms(config.timeout_max()), config.peers.empty() ? 0 : config.id.value());
  }
  if (command == "srvr" || command == "stat") {
    std::string listed = command == "stat" ? "Clients:\n" : "";
    if (command == "stat") {
      for (const auto& [id, socket] : clients) listed += fmt::format(" /{}\n", to_string(socket->connection->peer()));
      listed += '\n';
    }
    return fmt::format("Zookeeper version: 3.8.0-squall\n{}Connections: {}\nZxid: 0x{:x}\nMode: {}\nNode count: {}\n", listed,
                       server->connections(), tree.applied().value(), mode, tree.size());
  }
  return fmt::format(
      "zk_version\t3.8.0-squall\nzk_server_state\t{}\nzk_num_alive_connections\t{}\nzk_znode_count\t{}\nzk_watch_count\t{}\n"
      "zk_global_sessions\t{}\n",
      mode, server->connections(), tree.size(), server->watches(), tree.sessions().size());
}

}  // namespace squall::zookeeper
