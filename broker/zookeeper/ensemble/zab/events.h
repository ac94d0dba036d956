// What the broadcast is told.
#pragma once

#include <cstdint>
#include <variant>

#include "broker/zookeeper/ensemble/zab/effects.h"

namespace squall::zookeeper {

// Time has passed; to be told at `next_deadline()` or later.
struct Tick {};
struct NotificationReceived {
  Notification notification;
};
struct MessageReceived {
  LinkId link{};
  LinkMessage message;  // never a SnapshotOf: that is SnapshotReceived
};
// A part of a snapshot came: its sender lives.
struct LinkHeard {
  LinkId link{};
};
// The state that the leader sent instead of a Diff is here, whole and checked.
struct SnapshotReceived {
  LinkId link{};
  Zxid zxid{};
};
// It has failed, or its other end has closed it. Not told of links that a step closed.
struct LinkClosed {
  LinkId link{};
};
// The completion of a FlushLog.
struct LogFlushed {
  std::uint64_t generation = 0;
  Zxid last{};
};

using ZabEvent = std::variant<Tick, NotificationReceived, MessageReceived, LinkHeard, SnapshotReceived, LinkClosed, LogFlushed>;

}  // namespace squall::zookeeper
