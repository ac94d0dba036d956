// The way of a leader to its majority: an epoch that is newer than all that a majority knows of, and its history on their
// disks.
#include <algorithm>

#include "broker/zookeeper/ensemble/zab/zab.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::zookeeper {
namespace {

// An epoch ends when so many numbers are used: more than any leader uses up from one ping to the next are left.
constexpr std::uint32_t proposals_max = 0xF000'0000;

}  // namespace

void Zab::lead(Step& step) {
  auto& leading = role_.emplace<Leading>();
  leading.gives_up_at = step.now + config_.init_limit * config_.tick_time;
  leading.pings_at = step.now + config_.tick_time / 2;
  flush_due_ = !is_durable();
  begin_epoch(step, leading);
}

void Zab::hear(Step& step, Leading& leading, LinkId link, const LinkMessage& message) {
  if (const auto* info = std::get_if<FollowerInfo>(&message)) return greet(step, leading, link, *info);
  const auto found = leading.learners.find(link);
  if (found == leading.learners.end()) return step.out.closes.push_back(link);
  const bool follows = found->second.phase == Learner::Phase::following;
  found->second.gives_up_at =
      step.now + (follows ? 0 : config_.init_limit) * config_.tick_time + config_.sync_limit * config_.tick_time;
  if (const auto* history = std::get_if<AckEpoch>(&message)) return hear_history(step, leading, link, *history);
  if (const auto* ack = std::get_if<Ack>(&message)) return hear_ack(step, leading, link, *ack);
}

void Zab::greet(Step& step, Leading& leading, LinkId link, const FollowerInfo& info) {
  if (!is_voter(info.id) || info.id == config_.local) return step.out.closes.push_back(link);
  for (auto at = leading.learners.begin(); at != leading.learners.end();) {
    if (at->second.id != info.id) {
      ++at;
      continue;
    }
    step.out.closes.push_back(at->first);  // it has come back
    at = leading.learners.erase(at);
  }
  const bool is_known = leading.phase != Leading::Phase::discovering;
  if (is_known && info.accepted > leading.epoch) {
    // It has promised more than this leader can offer, and could not follow before there is a newer epoch.
    reached<"ensemble: a leader makes way for a newer epoch that a follower knows of">();
    return look(step);
  }
  leading.learners[link] = {.id = info.id,
                            .accepted = info.accepted,
                            .gives_up_at = step.now + (config_.init_limit + config_.sync_limit) * config_.tick_time};
  if (is_known) return send(step, link, LeaderInfo{leading.epoch});
  begin_epoch(step, leading);
}

void Zab::begin_epoch(Step& step, Leading& leading) {
  SQUALL_ASSERT(leading.phase == Leading::Phase::discovering, "a leader chooses its epoch once");
  if (leading.learners.size() + 1 < majority()) return;
  Epoch newest = epochs_.accepted;
  for (const auto& [link, learner] : leading.learners) newest = std::max(newest, learner.accepted);
  leading.epoch = newest + 1;
  leading.phase = Leading::Phase::confirming;
  leading.gives_up_at = step.now + config_.init_limit * config_.tick_time;
  store(step, {.accepted = leading.epoch, .current = epochs_.current});
  for (const auto& [link, learner] : leading.learners) send(step, link, LeaderInfo{leading.epoch});
  confirm_epoch(step, leading);
}

void Zab::hear_history(Step& step, Leading& leading, LinkId link, const AckEpoch& ack) {
  Learner& learner = leading.learners.at(link);
  if (learner.has_told || leading.phase == Leading::Phase::discovering) return;
  learner.has_told = true;
  learner.acked_epoch = ack.counts;
  learner.last = ack.last;
  if (leading.phase != Leading::Phase::confirming) return synchronise(step, leading, link, learner);
  if (ack.counts && std::tie(ack.current, ack.last) > std::tuple{epochs_.current, history_.last()}) {
    reached<"ensemble: a leader finds that a follower knows more">();
    return look(step);
  }
  confirm_epoch(step, leading);
}

void Zab::confirm_epoch(Step& step, Leading& leading) {
  SQUALL_ASSERT(leading.phase == Leading::Phase::confirming, "an epoch is confirmed once, after it is chosen");
  const auto acked = std::ranges::count_if(leading.learners, [](const auto& one) { return one.second.acked_epoch; });
  if (static_cast<std::size_t>(acked) + 1 < majority()) return;
  leading.phase = Leading::Phase::synchronising;
  leading.gives_up_at = step.now + config_.init_limit * config_.tick_time;
  for (auto& [link, learner] : leading.learners) {
    if (learner.has_told) synchronise(step, leading, link, learner);
  }
  adopt_own_epoch(step, leading);
}

// From here on the link carries all that is proposed and committed.
void Zab::synchronise(Step& step, Leading& leading, LinkId link, Learner& learner) {
  SQUALL_ASSERT(leading.phase >= Leading::Phase::synchronising, "a majority accepts the epoch before any history changes");
  SQUALL_ASSERT(learner.has_told && learner.phase == Learner::Phase::discovering,
                "a follower is synchronised once, from its reported position");
  learner.phase = Learner::Phase::synchronising;
  Zxid from = committed_;
  if (learner.last < history_.start()) {
    reached<"ensemble: a follower is sent a snapshot">();
    send(step, link, SnapshotOf{committed_});
  } else {
    // Of the epoch of its last transaction a follower has all that comes before it: so it has the newest that both know.
    from = history_.floor(learner.last);
    if (from != learner.last) reached<"ensemble: a follower is told to forget">();
    send(step, link, Diff{from});
  }
  for (const Entry* entry = history_.next(from); entry != nullptr; entry = history_.next(entry->zxid)) {
    send(step, link, Proposal{*entry});
  }
  send(step, link, NewLeader{leading.epoch});
}

// A leader counts for its own majority as followers do: once its history is on its disk, and then the epoch that says so. Of
// that it hears by a flush that was asked for behind it.
void Zab::adopt_own_epoch(Step& step, Leading& leading) {
  if (leading.phase != Leading::Phase::synchronising || !is_durable()) return;
  if (epochs_.current == leading.epoch) {
    leading.has_own_epoch = true;
    return begin_broadcast(step, leading);
  }
  store(step, {.accepted = leading.epoch, .current = leading.epoch});
  ++generation_;
  flush_due_ = true;
}

void Zab::poll(Step& step, Leading& leading) {
  if (step.now >= leading.gives_up_at) return look(step);
  if (step.now < leading.pings_at) return;
  leading.pings_at = step.now + config_.tick_time / 2;
  for (auto at = leading.learners.begin(); at != leading.learners.end();) {
    if (step.now >= at->second.gives_up_at) {
      step.out.closes.push_back(at->first);
      at = leading.learners.erase(at);
      continue;
    }
    if (at->second.phase != Learner::Phase::discovering) send(step, at->first, Ping{});
    ++at;
  }
  if (leading.counter > proposals_max) return look(step);
  leading.looks_for_majority = !leading.looks_for_majority;
  if (leading.looks_for_majority || leading.phase != Leading::Phase::broadcasting) return;
  const auto follow =
      std::ranges::count_if(leading.learners, [](const auto& one) { return one.second.phase == Learner::Phase::following; });
  if (static_cast<std::size_t>(follow) + 1 < majority()) look(step);
}

}  // namespace squall::zookeeper
