// What the broadcast wants done.
//
// Order. `disk` is carried out one operation after the other; then notifications and link messages leave, those of one link in
// their order. Only FlushLog may complete later, by an event; of the others each is done, and what is said of its durability
// holds, when the next begins. Effects of several steps may be merged into one object and carried out at once: of several
// FlushLog the last one stands for all.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "broker/zookeeper/ensemble/tagged.h"
#include "broker/zookeeper/ensemble/zab/messages.h"

namespace squall::zookeeper {

// The connection of a follower to its leader, as each of the two names it. Never used again.
using LinkId = Strong<struct LinkIdTag, std::uint64_t>;
inline constexpr LinkId no_link{0};

// What a server must not forget.
struct Epochs {
  Epoch accepted{};  // it has promised to follow no leader of an older one
  Epoch current{};   // it has the whole history that this epoch began with
  bool operator==(const Epochs&) const = default;
};

// Durable when done.
struct StoreEpochs {
  Epochs epochs;
};
// Not durable before a flush.
struct AppendEntry {
  Entry entry;
};
// The log ends with `last`, and is durable up to there when done: nothing of what was behind it may come back between what is
// appended next.
struct TruncateLog {
  Zxid last{};
};
// The snapshot that came over the link, of the state at `zxid`, takes the place of all that there was. Durable when done.
struct InstallSnapshot {
  LinkId link{};
  Zxid zxid{};
};
// Make the log durable up to `last`, then tell LogFlushed with the same values.
struct FlushLog {
  std::uint64_t generation = 0;
  Zxid last{};
};
using DiskOperation = std::variant<StoreEpochs, AppendEntry, TruncateLog, InstallSnapshot, FlushLog>;

struct NotificationTo {
  ServerId to{};
  Notification notification;
};

// The whole state at `zxid`, which is the newest that is committed when the step ends.
struct SnapshotOf {
  Zxid zxid{};
  static auto fields(auto& self) { return std::tie(self.zxid); }
};
using LinkMessage = std::variant<FollowerInfo, LeaderInfo, AckEpoch, Diff, SnapshotOf, NewLeader, UpToDate, Proposal, Ack,
                                 Commit, Ping, Pong, Aside>;
using LinkFrame = TaggedOf<LinkMessage>::Type;  // on the wire; the pieces of the image follow a SnapshotOf, a frame each
struct MessageTo {
  LinkId link{};
  LinkMessage message;
};

// Open a link to the server's quorum port; tell LinkClosed if that fails.
struct OpenLink {
  LinkId link{};
  ServerId leader{};
};

struct ZabEffects {
  std::vector<DiskOperation> disk{};
  std::vector<NotificationTo> notifications{};
  std::vector<OpenLink> opens{};
  std::vector<MessageTo> messages{};
  std::vector<LinkId> closes{};  // after the messages
};

}  // namespace squall::zookeeper
