// Receives a server's decisions, so that a test can check invariants when they are made.
// A server has no observer in production. No method may wait or change the server.
#pragma once

#include "broker/zookeeper/ensemble/zab/effects.h"

namespace squall::zookeeper {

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

 protected:
  ~Observer() = default;
};

}  // namespace squall::zookeeper
