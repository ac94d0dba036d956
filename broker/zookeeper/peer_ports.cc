// The other servers: votes, each over a connection of its own, and the links of followers to their leader.
#include <algorithm>

#include "broker/zookeeper/node_state.h"
#include "broker/zookeeper/wire/frame.h"
#include "core/base/reached.h"
#include "core/runtime/cost.h"
#include "core/runtime/deadline.h"
#include "core/runtime/task.h"

namespace squall::zookeeper {
namespace {

// A proposal holds what one client's frame does, and a little more; a snapshot's piece is as long at most.
constexpr std::size_t peer_frame_bytes_max = std::size_t{8} << 20;
constexpr std::size_t vote_bytes_max = 1024;
// A vote that takes longer is void: the next one is on its way.
constexpr Duration vote_patience = std::chrono::seconds{1};
// A follower says at once who it is.
constexpr Duration introduction_patience = std::chrono::seconds{10};

// A link has its place as long as its fiber runs, however that ends.
struct LinkEntry {
  NodeState& node;
  LinkId id;
  ~LinkEntry() { node.links.erase(id); }
};

}  // namespace

const PeerConfig* NodeState::peer(ServerId id) const {
  const auto found = std::ranges::find(config.peers, id, &PeerConfig::id);
  return found == config.peers.end() ? nullptr : &*found;
}

void NodeState::accept_peers(runtime::Listener& listener, void (NodeState::*serve)(std::unique_ptr<runtime::Connection>)) {
  while (true) {
    auto connection = listener.accept();
    if (!connection) {
      if (ended() || connection.error() == runtime::IoError::closed) return;
      runtime::sleep_for(world, std::chrono::milliseconds{50});
      continue;
    }
    start_fiber("zookeeper peer",
                [serve, socket = std::move(*connection)](NodeState& self) mutable { (self.*serve)(std::move(socket)); });
  }
}

// ---- votes ----

void NodeState::hear_votes(std::unique_ptr<runtime::Connection> connection) {
  if (ended()) return;
  connection->set_deadline(runtime::deadline_in(world, vote_patience));
  FrameReader frames{*connection, vote_bytes_max};
  const auto frame = frames.next();
  if (!frame) return;
  Notification heard;
  JuteReader reader{*frame};
  reader.value(heard);
  if (!reader.failed()) step(NotificationReceived{heard});
}

void NodeState::tell_votes(const PeerConfig& to, Voice& voice) {
  while (!ended()) {
    if (!voice.word) {
      voice.news.wait();
      continue;
    }
    const Instant deadline = runtime::deadline_in(world, vote_patience);
    voice.connecting = world.current_fiber();
    const auto connection = world.connect({.host = to.host, .port = to.election_port}, deadline);
    voice.connecting = {};
    const auto word = std::exchange(voice.word, std::nullopt);  // the newest by now
    if (!connection || !word) continue;
    (*connection)->set_deadline(deadline);
    ByteBuffer frame;
    append_frame(frame, *word);
    if (runtime::write_all(**connection, frame)) (void)(*connection)->end_writing();
    std::array<std::uint8_t, 1> nothing{};
    (void)(*connection)->read(nothing);  // until it has been read: a close could overtake it
  }
}

// ---- links ----

void NodeState::serve_follower(std::unique_ptr<runtime::Connection> connection) {
  if (ended()) return;
  const LinkId id = server->name_link();
  const LinkEntry entry{*this, id};
  const auto socket = std::make_shared<Socket>(world, std::move(connection));
  links[id] = socket;
  socket->connection->set_deadline(runtime::deadline_in(world, introduction_patience));
  serve_link(id, *socket);
}

void NodeState::open_link(const OpenLink& open) {
  const auto socket = std::make_shared<Socket>(world, nullptr);
  links[open.link] = socket;
  const bool started = start_fiber("zookeeper link", [open, socket](NodeState& self) { self.follow_leader(open, socket); });
  if (!started) links.erase(open.link);
}

void NodeState::follow_leader(const OpenLink& open, const std::shared_ptr<Socket>& socket) {
  const LinkEntry entry{*this, open.link};
  const PeerConfig* leader = peer(open.leader);
  const Instant deadline = runtime::deadline_in(world, config.init_limit * config.tick_time);
  if (ended() || socket->out.ended()) return;
  socket->connecting = world.current_fiber();
  auto connection = world.connect({.host = leader->host, .port = leader->quorum_port}, deadline);
  socket->connecting = {};
  if (!connection) return step(LinkClosed{open.link});
  socket->connection = std::move(*connection);
  serve_link(open.link, *socket);
}

void NodeState::serve_link(LinkId id, Socket& socket) {
  auto writer = runtime::start_task(world, "zookeeper link out", [&socket] {
    socket.out.run(*socket.connection);
    socket.connection->close();
  });
  hear_link(id, socket);
  socket.connection->close();
  socket.out.end();
  (void)writer.join();
  step(LinkClosed{id});
}

void NodeState::hear_link(LinkId id, Socket& socket) {
  FrameReader frames{*socket.connection, peer_frame_bytes_max};
  if (!frames.peek(frame_length_bytes)) return;
  if (socket.out.ended()) return;
  socket.connection->set_deadline(end_of_time);  // the core knows who it is, and when to give it up
  while (!ended()) {
    const auto frame = frames.next();
    if (!frame) return;
    LinkFrame message;
    JuteReader reader{*frame};
    reader.value(message);
    if (reader.failed()) return;
    world.charge(runtime::Cost::ensemble_message, 1);
    if (std::holds_alternative<SnapshotOf>(message.record)) {
      if (!hear_snapshot(id, frames)) return;
    } else {
      step(MessageReceived{.link = id, .message = std::move(message.record)});
    }
  }
}

// The pieces go to the disk as they come; the core is told of the whole.
bool NodeState::hear_snapshot(LinkId id, FrameReader& frames) {
  if (id != server->zab().link_to_leader()) return false;
  auto file = store->receive_snapshot(id.value());
  ImageReader reader;
  while (file && !reader.is_whole()) {
    const auto piece = frames.next();
    if (!piece || !reader.add(*piece).empty()) return false;
    if (const auto added = file->add(*piece); !added) file = std::unexpected(added.error());
    step(LinkHeard{id});
  }
  if (file) {
    if (const auto finished = file->finish(); !finished) file = std::unexpected(finished.error());
  }
  if (!file) {
    fail(file.error());
    return false;
  }
  // While the disk took its time the leader may have been given up, and the next one's snapshot may wait to be installed.
  if (id != server->zab().link_to_leader()) return false;
  received = *std::move(file);
  step(ImageReceived{.link = id, .image = std::make_shared<const TreeImage>(reader.image())});
  return true;
}

}  // namespace squall::zookeeper
