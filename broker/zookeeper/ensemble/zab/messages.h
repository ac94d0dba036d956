// What servers tell each other. Votes are told between any two, each message for itself: a newer one makes an older one void.
// All else goes over a link, the connection of a follower to its leader: in order, whole, or the link is closed.
#pragma once

#include <compare>
#include <cstdint>
#include <tuple>

#include "broker/zookeeper/ensemble/types.h"
#include "broker/zookeeper/ensemble/zab/history.h"
#include "broker/zookeeper/wire/jute.h"

namespace squall::zookeeper {

// ---- votes ----

// Ordered by who is to be preferred: of whom the history is newer, then the higher id.
struct Vote {
  Epoch epoch{};  // whose leader it has followed last
  Zxid zxid{};    // the last that it has
  ServerId leader{};
  static auto fields(auto& self) { return std::tie(self.epoch, self.zxid, self.leader); }
  auto operator<=>(const Vote&) const = default;
};

enum class ServerState : std::int32_t { looking = 0, following = 1, leading = 2 };

struct Notification {
  ServerId from{};
  ServerState state = ServerState::looking;
  std::int64_t round = 0;  // counts the elections
  Vote vote{};             // or whom it follows
  static auto fields(auto& self) { return std::tie(self.from, self.state, self.round, self.vote); }
  bool operator==(const Notification&) const = default;
};

// ---- discovery: the leader learns how new its followers' histories are, and makes an epoch that none has seen ----

struct FollowerInfo {  // the first on a link
  ServerId id{};
  Epoch accepted{};
  static auto fields(auto& self) { return std::tie(self.id, self.accepted); }
};
struct LeaderInfo {
  Epoch epoch{};
  static auto fields(auto& self) { return std::tie(self.epoch); }
};
struct AckEpoch {
  bool counts = false;  // not for one that had accepted the epoch before
  Epoch current{};
  Zxid last{};
  static auto fields(auto& self) { return std::tie(self.counts, self.current, self.last); }
};

// ---- synchronisation: a Diff or a snapshot, then proposals, then NewLeader ----

struct Diff {  // the leader's history from `keep` on follows: forget all above
  Zxid keep{};
  static auto fields(auto& self) { return std::tie(self.keep); }
};
struct NewLeader {  // that was all: it is yours when your disk has it
  Epoch epoch{};
  static auto fields(auto& self) { return std::tie(self.epoch); }
};
struct UpToDate {  // a majority has followed: serve clients
  static auto fields(auto& /*self*/) { return std::tuple<>{}; }
};

// ---- broadcast ----

struct Proposal {
  Entry entry;
  void read(JuteReader& reader) {
    ByteBuffer payload;
    reader.value(entry.zxid);
    reader.value(payload);
    entry.payload = std::make_shared<const ByteBuffer>(std::move(payload));
  }
  void write(JuteWriter& writer) const {
    writer.value(entry.zxid);
    writer.value(*entry.payload);
  }
};
struct Ack {  // durable up to here
  Zxid zxid{};
  static auto fields(auto& self) { return std::tie(self.zxid); }
};
struct Commit {  // a majority has all up to here
  Zxid zxid{};
  static auto fields(auto& self) { return std::tie(self.zxid); }
};
struct Ping {
  static auto fields(auto& /*self*/) { return std::tuple<>{}; }
};
struct Pong {
  static auto fields(auto& /*self*/) { return std::tuple<>{}; }
};

// What the servers have to say to each other beside the broadcast, which carries it in order with the rest.
struct Aside {
  ByteBuffer bytes;
  static auto fields(auto& self) { return std::tie(self.bytes); }
};

}  // namespace squall::zookeeper
