// What a server is, and what it remembers as such. Plain data: Zab alone changes it.
//
//   Looking    votes, until a majority wants the same leader
//   Following  is on the way to its leader's history, or has it
//   Leading    is on the way to a majority of followers, or has it
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <variant>

#include "broker/zookeeper/ensemble/zab/effects.h"
#include "core/base/time.h"

namespace squall::zookeeper {

struct Looking {
  Vote proposal{};
  std::map<ServerId, Vote> votes{};            // of this round, its own too
  std::map<ServerId, Notification> settled{};  // who says that it follows or leads
  Instant decides_at = end_of_time;            // a majority agrees; a better vote may still come
  Instant tells_at{};
  Duration tells_again_after{};
};

struct Following {
  enum class Phase : std::uint8_t { discovering, synchronising, broadcasting };
  ServerId leader{};
  LinkId link = no_link;  // none: opens one at `dials_at`
  Phase phase = Phase::discovering;
  Epoch epoch{};                   // the leader's, once it is known
  std::optional<Zxid> owes_ack{};  // to NewLeader, once all up to here is durable
  int dials = 0;
  Instant dials_at = end_of_time;
  Instant gives_up_at{};  // if nothing is heard of the leader
};

// A follower as its leader sees it.
struct Learner {
  enum class Phase : std::uint8_t { discovering, synchronising, following };
  ServerId id{};
  Phase phase = Phase::discovering;
  Epoch accepted{};
  bool has_told = false;  // how new its history is: `last`
  bool acked_epoch = false;
  Zxid last{};
  Zxid durable{};         // once it follows
  Instant gives_up_at{};  // if nothing is heard of it
};

struct Leading {
  enum class Phase : std::uint8_t { discovering, confirming, synchronising, broadcasting };
  Phase phase = Phase::discovering;
  Epoch epoch{};               // once discovered
  bool has_own_epoch = false;  // on its disk, as the current one
  std::uint32_t counter = 0;   // of the last proposal
  std::map<LinkId, Learner> learners{};
  Instant gives_up_at{};  // if the phase has not ended by then
  Instant pings_at{};
  bool looks_for_majority = false;  // at every other ping
};

using ZabRole = std::variant<Looking, Following, Leading>;

}  // namespace squall::zookeeper
