// The order of transactions: the leader numbers them, and what a majority has on disk is committed.
#include <algorithm>
#include <functional>

#include "broker/zookeeper/ensemble/zab/zab.h"
#include "core/base/assert.h"

namespace squall::zookeeper {

Zxid Zab::next_zxid() const {
  const auto& leading = std::get<Leading>(role_);
  return zxid_in(leading.epoch, leading.counter + 1);
}

Zxid Zab::propose(Payload payload, ZabEffects& effects) {
  SQUALL_ASSERT(may_propose(), "only a leader with a majority orders transactions");
  auto& leading = std::get<Leading>(role_);
  const Zxid zxid = next_zxid();
  ++leading.counter;
  SQUALL_ASSERT(leading.counter != 0, "an epoch ends before its numbers do");
  Step step{Instant{}, effects};
  append(step, {.zxid = zxid, .payload = std::move(payload)});
  const Entry* entry = history_.next(zxid - 1);
  for (const auto& [link, learner] : leading.learners) {
    if (learner.phase != Learner::Phase::discovering) send(step, link, Proposal{*entry});
  }
  finish(step);
  return zxid;
}

void Zab::hear_ack(Step& step, Leading& leading, LinkId link, const Ack& ack) {
  Learner& learner = leading.learners.at(link);
  if (learner.phase == Learner::Phase::discovering || ack.zxid > history_.last()) return step.out.closes.push_back(link);
  learner.durable = std::max(learner.durable, ack.zxid);
  const bool joins = learner.phase == Learner::Phase::synchronising;
  learner.phase = Learner::Phase::following;
  if (leading.phase == Leading::Phase::synchronising) return begin_broadcast(step, leading);
  if (joins) admit(step, link);
  advance_commit(step, leading);
}

void Zab::begin_broadcast(Step& step, Leading& leading) {
  if (leading.phase != Leading::Phase::synchronising || !leading.has_own_epoch) return;
  const auto follow =
      std::ranges::count_if(leading.learners, [](const auto& one) { return one.second.phase == Learner::Phase::following; });
  if (static_cast<std::size_t>(follow) + 1 < majority()) return;
  SQUALL_ASSERT(is_durable(), "a leader's history is durable before it is committed");
  SQUALL_ASSERT(leader_epoch(history_.last()) < leading.epoch, "a new epoch has no transactions yet");
  leading.phase = Leading::Phase::broadcasting;
  leading.gives_up_at = end_of_time;
  // A majority has this history, and has promised to follow no leader that lacks it.
  committed_ = history_.last();
  for (const auto& [link, learner] : leading.learners) {
    if (learner.phase == Learner::Phase::following) admit(step, link);
  }
}

void Zab::admit(Step& step, LinkId link) {
  SQUALL_ASSERT(may_propose() && follower(link) != no_server, "only a synchronised follower of an established leader serves");
  send(step, link, Commit{committed_});
  send(step, link, UpToDate{});
}

void Zab::advance_commit(Step& step, Leading& leading) {
  SQUALL_ASSERT(leading.phase == Leading::Phase::broadcasting, "only an established leader commits");
  std::vector<Zxid> durable{durable_};
  for (const auto& [link, learner] : leading.learners) {
    if (learner.phase == Learner::Phase::following) durable.push_back(learner.durable);
  }
  if (durable.size() < majority()) return;
  std::ranges::sort(durable, std::greater{});
  const Zxid committed = durable[majority() - 1];
  if (committed <= committed_) return;
  const auto copies = std::ranges::count_if(durable, [&](Zxid last) { return last >= committed; });
  SQUALL_ASSERT(2 * static_cast<std::size_t>(copies) > config_.voters.size(),
                "a majority has flushed each committed transaction");
  committed_ = committed;
  for (const auto& [link, learner] : leading.learners) {
    if (learner.phase != Learner::Phase::discovering) send(step, link, Commit{committed_});
  }
}

}  // namespace squall::zookeeper
