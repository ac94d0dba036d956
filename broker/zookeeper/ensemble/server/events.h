// What a server is told, and what it wants done.
#pragma once

#include <map>
#include <memory>
#include <variant>
#include <vector>

#include "broker/zookeeper/ensemble/tree/image.h"
#include "broker/zookeeper/ensemble/tree/watch_table.h"
#include "broker/zookeeper/ensemble/zab/events.h"

namespace squall::zookeeper {

struct ClientConnected {
  ConnectionId connection{};
};
// One frame, without its length. Only while the server `listens_to` the connection.
struct ClientSaid {
  ConnectionId connection{};
  ByteView frame;
};
struct ClientGone {
  ConnectionId connection{};
};
// The snapshot that a leader has sent, whole: what SnapshotReceived is to the broadcast.
struct ImageReceived {
  LinkId link{};
  std::shared_ptr<const TreeImage> image;
};

using ServerEvent = std::variant<Tick, NotificationReceived, MessageReceived, LinkHeard, ImageReceived, LinkClosed, LogFlushed,
                                 ClientConnected, ClientSaid, ClientGone>;

struct ClientOutput {
  ByteBuffer bytes;    // to be sent behind all earlier ones
  bool close = false;  // then
};

struct AppliedTransaction {
  Zxid zxid{};
  Payload payload;
};

// As for the broadcast, several steps' effects may be merged. What clients are told rests on a majority's disks, not on this
// one's: it need not wait for `zab.disk`.
struct ServerEffects {
  ZabEffects zab{};
  std::map<Zxid, std::shared_ptr<const TreeImage>> images{};  // for the SnapshotOf messages in `zab`
  std::map<ConnectionId, ClientOutput> clients{};
  std::vector<AppliedTransaction> applied{};
  std::vector<SessionId> expired{};  // decided here, as leader
};

}  // namespace squall::zookeeper
