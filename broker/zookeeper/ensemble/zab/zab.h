// Atomic broadcast: one order of transactions for all servers of an ensemble, that no majority of them forgets.
//
// This is Zab 1.0 (Junqueira, Reed and Serafini, 2011) in the phases that ZooKeeper has made of it: votes find the server with
// the newest history; as leader it learns from a majority which epochs there were and begins the next; it brings each
// follower's history in line with its own; when a majority has it on disk, the leader orders new transactions, and those that a
// majority has on disk are committed.
//
// A pure core: `step` changes state and says what is to be done (effects.h says in which order); it reads no clock, draws
// nothing and does no I/O. It never looks into a payload.
//
// Invariant: what is committed is never truncated.
// Invariant: at most one server leads an epoch with a majority.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/zookeeper/ensemble/zab/effects.h"
#include "broker/zookeeper/ensemble/zab/events.h"
#include "broker/zookeeper/ensemble/zab/history.h"
#include "broker/zookeeper/ensemble/zab/roles.h"
#include "core/base/time.h"

namespace squall::zookeeper {

struct ZabConfig {
  ServerId local{1};
  std::vector<ServerId> voters{ServerId{1}};  // this one too
  Duration tick_time = std::chrono::seconds{2};
  std::int32_t init_limit = 10;                           // ticks for each phase before the broadcast
  std::int32_t sync_limit = 5;                            // ticks of silence that end a following
  std::size_t history_bytes_max = std::size_t{16} << 20;  // kept of what is committed, so that followers need no snapshot
};

// What the disk had: all of it is durable.
struct ZabRestored {
  Epochs epochs{};
  History history{};  // that a snapshot holds all up to its start, goes without saying
};

class Zab {
 public:
  Zab(ZabConfig config, ZabRestored restored);

  // Once, before the first step.
  void start(Instant now, ZabEffects& effects);
  void step(Instant now, const ZabEvent& event, ZabEffects& effects);
  // When to tell the next Tick. Moves with every step.
  [[nodiscard]] Instant next_deadline() const { return next_deadline_; }
  // Names a link that another server has opened to this one.
  [[nodiscard]] LinkId name_link() { return LinkId{++last_link_}; }

  // Orders a transaction behind all others; only while `may_propose`. It is committed once `committed` has come to its zxid.
  Zxid propose(Payload payload, ZabEffects& effects);
  // The zxid that the next proposal gets.
  [[nodiscard]] Zxid next_zxid() const;
  [[nodiscard]] bool may_propose() const;

  [[nodiscard]] Zxid committed() const { return committed_; }
  [[nodiscard]] const History& history() const { return history_; }
  // Nothing up to `applied` need be kept for whoever applies.
  void trim(Zxid applied) { history_.trim(applied, config_.history_bytes_max); }

  [[nodiscard]] const ZabRole& role() const { return role_; }
  // A majority has its leader's history, and this server has it, too: its state may be shown.
  [[nodiscard]] bool is_broadcasting() const;
  // Whom it follows, itself if it leads; no_server while it looks.
  [[nodiscard]] ServerId leader() const;
  // Of the leader, once it is known.
  [[nodiscard]] Epoch epoch() const;
  // The follower's link to its leader; no_link for others.
  [[nodiscard]] LinkId link_to_leader() const;
  // Who is at the other end of a leader's link, once it takes part in the broadcast; else no_server.
  [[nodiscard]] ServerId follower(LinkId link) const;
  // The leader's history lacks what was committed here: a server that may not go on. Empty if that has not happened.
  [[nodiscard]] std::string_view contradiction() const { return contradiction_; }

  void check_invariants() const;

 private:
  // One step: its time, and where its effects go.
  struct Step {
    Instant now;
    ZabEffects& out;
  };

  void handle(Step& step, const Tick& tick);
  void handle(Step& step, const NotificationReceived& event);
  void handle(Step& step, const MessageReceived& event);
  void handle(Step& step, const LinkHeard& event);
  void handle(Step& step, const SnapshotReceived& event);
  void handle(Step& step, const LinkClosed& event);
  void handle(Step& step, const LogFlushed& event);
  void finish(Step& step);

  // votes (election.cc)
  void look(Step& step);
  void tell_all(Step& step);
  void hear_vote(Step& step, Looking& looking, const Notification& notification);
  void hear_settled(Step& step, Looking& looking, const Notification& notification);
  void count_votes(Step& step, Looking& looking);
  void settle(Step& step, ServerId leader);
  void poll(Step& step, Looking& looking);
  [[nodiscard]] Notification own_notification() const;

  // the way to a majority (leader.cc)
  void lead(Step& step);
  void hear(Step& step, Leading& leading, LinkId link, const LinkMessage& message);
  void greet(Step& step, Leading& leading, LinkId link, const FollowerInfo& info);
  void begin_epoch(Step& step, Leading& leading);
  void hear_history(Step& step, Leading& leading, LinkId link, const AckEpoch& ack);
  void confirm_epoch(Step& step, Leading& leading);
  void synchronise(Step& step, Leading& leading, LinkId link, Learner& learner);
  void adopt_own_epoch(Step& step, Leading& leading);
  void poll(Step& step, Leading& leading);

  // the order (broadcast.cc)
  void hear_ack(Step& step, Leading& leading, LinkId link, const Ack& ack);
  void begin_broadcast(Step& step, Leading& leading);
  void admit(Step& step, LinkId link);
  void advance_commit(Step& step, Leading& leading);

  // the follower's part (follower.cc)
  void follow(Step& step, ServerId leader);
  void hear(Step& step, Following& following, const LinkMessage& message);
  void accept_epoch(Step& step, Following& following, const LeaderInfo& info);
  void take_diff(Step& step, const Diff& diff);
  void take_proposal(Step& step, const Proposal& proposal);
  void take_commit(Step& step, Zxid zxid);
  void acknowledge(Step& step, Following& following);
  void dial_later(Step& step, Following& following);
  void poll(Step& step, Following& following);

  void append(Step& step, Entry entry);
  void store(Step& step, Epochs epochs);
  void send(Step& step, LinkId link, LinkMessage message);
  void contradict(std::string_view what);
  [[nodiscard]] std::size_t majority() const { return config_.voters.size() / 2 + 1; }
  [[nodiscard]] bool is_voter(ServerId id) const;
  [[nodiscard]] bool is_durable() const { return durable_ >= history_.last(); }
  [[nodiscard]] Vote own_vote() const { return {.epoch = epochs_.current, .zxid = history_.last(), .leader = config_.local}; }
  [[nodiscard]] Instant compute_deadline() const;

  ZabConfig config_;
  Epochs epochs_;
  History history_;
  Zxid committed_;
  Zxid durable_;                  // of `history_`
  std::uint64_t generation_ = 1;  // of flushes: raised so that one that was asked for before tells nothing of what is new
  bool flush_due_ = false;
  ZabRole role_ = Looking{};
  std::int64_t round_ = 0;
  std::uint64_t last_link_ = 0;
  Instant next_deadline_ = end_of_time;
  std::string_view contradiction_;
};

// "looking", "following" or "leading": for events and tests.
[[nodiscard]] std::string_view role_name(const ZabRole& role);

}  // namespace squall::zookeeper
