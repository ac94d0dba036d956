// One server of an ensemble, as a pure core: clients' requests in, answers out, and between them the broadcast.
//
// Reads are answered from this server's tree; writes go to the leader, which decides what they do and orders that; all servers
// apply it. What a session asks for is answered in order: a read behind a write waits for it, so it sees it. A read may
// otherwise be stale, by what the leader has committed and this server has not heard of; a sync before it makes it fresh. A
// refusal is ordered like a write: nobody is refused by a leader that has been replaced.
//
// Invariant: a server that has no leader with a majority has no clients.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "broker/zookeeper/ensemble/leader/decide.h"
#include "broker/zookeeper/ensemble/leader/session_tracker.h"
#include "broker/zookeeper/ensemble/server/asides.h"
#include "broker/zookeeper/ensemble/server/client.h"
#include "broker/zookeeper/ensemble/server/events.h"
#include "broker/zookeeper/ensemble/server/patience.h"
#include "broker/zookeeper/ensemble/zab/zab.h"
#include "core/base/random.h"

namespace squall::zookeeper {

struct ServerConfig {
  ZabConfig zab{};
  std::int32_t timeout_ms_min = 4'000;
  std::int32_t timeout_ms_max = 40'000;
  std::size_t asked_max = 1'000;  // requests of one connection that wait for answers
};

struct ServerRestored {
  Epochs epochs{};
  std::shared_ptr<const TreeImage> image;  // null: there is no snapshot
  std::vector<Entry> entries;              // of the log, above the image
};

struct Clock {
  Instant now;
  WallTime wall;
};

class Server {
 public:
  Server(ServerConfig config, Random random, ServerRestored restored);
  ~Server();

  // Once, before the first step.
  void start(Clock clock, ServerEffects& effects);
  void step(Clock clock, const ServerEvent& event, ServerEffects& effects);
  // When to tell the next Tick.
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] LinkId name_link() { return zab_.name_link(); }

  // Whether the next frame of this connection may be told. False for one that is to be closed.
  [[nodiscard]] bool listens_to(ConnectionId connection) const;
  // So long a connection may be silent: its session's timeout, once it has one.
  [[nodiscard]] std::optional<Duration> silence_max(ConnectionId connection) const;
  // Null if the connection is closed.
  [[nodiscard]] const Client* client_at(ConnectionId connection) const {
    const auto found = clients_.find(connection);
    return found == clients_.end() ? nullptr : &found->second;
  }

  [[nodiscard]] const Zab& zab() const { return zab_; }
  [[nodiscard]] const Tree& tree() const { return *tree_; }
  [[nodiscard]] std::size_t connections() const { return clients_.size(); }
  [[nodiscard]] std::size_t watches() const { return watches_.size(); }
  // This server may not go on: its log or its leader contradicts what it knows. Empty if that has not happened.
  [[nodiscard]] std::string_view contradiction() const;

 private:
  // What the leader alone knows.
  struct Leadership;
  // Who asks the leader: a follower by its link, or the leader itself.
  struct Asker {
    ServerId server;
    LinkId link = no_link;
  };
  struct Step {
    Instant now;  // by `patience_`
    WallTime wall;
    ServerEffects& out;
  };

  void handle(Step& step, const ClientConnected& event);
  void handle(Step& step, const ClientSaid& event);
  void handle(Step& step, const ClientGone& event);
  void handle(Step& step, const ImageReceived& event);
  void handle(Step& step, const MessageReceived& event);
  void handle(Step& step, const Tick& event);
  template <class Event>
  void handle(Step& step, const Event& event) {
    zab_.step(step.now, event, step.out.zab);
  }
  void settle(Step& step);

  // clients and their sessions (clients.cc)
  void greet(Step& step, ConnectionId connection, Client& client, ByteView frame);
  void hear(Step& step, ConnectionId connection, Client& client, ByteView frame);
  void open(Step& step, ConnectionId connection, SessionId session, const ByteBuffer& password);
  void refuse_session(Step& step, ConnectionId connection);
  void close(Step& step, ConnectionId connection);
  void forget(ConnectionId connection);
  void close_all(Step& step);

  // answers (answers.cc)
  void answer_in_turn(Step& step, ConnectionId connection);
  void answer_read(Step& step, ConnectionId connection, const Asked& asked);
  void set_watches(Step& step, ConnectionId connection, const SetWatchesRequest& request);
  void tell(Step& step, ConnectionId connection, EventType type, const std::string& path);
  void answer_ordered(Step& step, const Ordered& ordered, const Transaction& transaction, const Applied& applied);

  // what is committed (server.cc)
  void apply_committed(Step& step);
  void apply(Step& step, const Entry& entry);

  // questions to the leader, and its answers (asking.cc)
  void ask(Step& step, const Word& question);
  void hear_aside(Step& step, LinkId link, const Aside& aside);
  void hear_answer(Step& step, const Ordered& ordered);
  void hear_answer(Step& step, const Resumed& resumed);
  [[nodiscard]] ConnectionId take_asker(std::int64_t serial);

  // the leader's part (ordering.cc)
  void hear_question(Step& step, Asker asker, const AskWrite& question);
  void hear_question(Step& step, Asker asker, const AskSession& question);
  void hear_question(Step& step, Asker asker, const AskResume& question);
  void hear_question(Step& step, Asker asker, const HeardOf& heard);
  void order(Step& step, Asker asker, std::int64_t serial, SessionId session, const Request& request);
  void close_session(Step& step, Asker asker, std::int64_t serial, SessionId session);
  Zxid propose(Step& step, Asker asker, Ordered ordered, std::vector<Change> changes);
  void tell(Step& step, Asker asker, const Word& answer);
  void expire_sessions(Step& step);

  ServerConfig config_;
  Random random_;
  Patience patience_;
  std::unique_ptr<Tree> tree_;  // replaced by a leader's snapshot
  Zab zab_;
  WatchTable watches_;
  std::map<ConnectionId, Client> clients_;
  std::map<SessionId, ConnectionId> by_session_;
  std::int64_t last_serial_ = 0;
  std::map<std::int64_t, ConnectionId> askers_;  // for whom this server has asked
  std::map<Zxid, Ordered> ordered_;              // what this server's questions have become
  std::set<SessionId> heard_of_;                 // as follower, since the leader was told
  std::unique_ptr<Leadership> leadership_;       // while it leads with a majority
  std::string_view contradiction_;
};

}  // namespace squall::zookeeper
