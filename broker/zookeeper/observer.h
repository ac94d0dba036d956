// Receives a server's decisions, so that a test can check invariants when they are made.
// A server has no observer in production. No method may wait or change the server.
#pragma once

#include <optional>
#include <vector>

#include "broker/zookeeper/ensemble/zab/effects.h"
#include "core/base/time.h"

namespace squall::zookeeper {

// The inputs and effects of one step that concern the expiry of sessions.
struct SessionStep {
  struct Entry {
    SessionId id;
    Duration timeout{};
  };

  Instant now;  // on the server's clock
  bool serves = false;
  bool leads = false;
  std::optional<Entry> client{};  // it has sent a frame; with the timeout of its connection
  bool is_client_accepted = false;
  bool is_leader_ping = false;
  std::vector<SessionId> reported{};  // to the leader: a follower has sent them, or the leader has received them
  std::vector<Entry> expired{};       // with the timeouts that they were created with
};

class Observer {
 public:
  // Called after each step. `heard` is the notification that it handled, or null. `leader` is no_server during an election.
  virtual void stepped(const Notification* heard, ServerId leader) = 0;
  virtual void applied(Zxid zxid, ByteView transaction) = 0;
  // The server has established `epoch` as its leader, with all transactions up to `applied`.
  virtual void leading(Epoch epoch, Zxid applied) = 0;
  virtual void sending(const LinkMessage& message) = 0;
  // The log on disk was truncated, or replaced by a snapshot.
  virtual void log_replaced() = 0;
  virtual void handled(const SessionStep& step) = 0;

 protected:
  ~Observer() = default;
};

}  // namespace squall::zookeeper
