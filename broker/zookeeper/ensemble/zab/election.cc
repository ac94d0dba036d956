// Votes: everybody wants the server with the newest history that it has heard of, until a majority wants the same.
//
// Safety does not depend on them: a server that is chosen though others know more finds out when it begins its epoch.
#include <algorithm>

#include "broker/zookeeper/ensemble/zab/zab.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::zookeeper {
namespace {

// How long a majority waits for a better vote (ZooKeeper: finalizeWait).
constexpr Duration decision_wait = std::chrono::milliseconds{200};
// How long a vote stands before it is told again; then twice as long, up to a tick.
constexpr Duration first_repetition = std::chrono::milliseconds{200};

}  // namespace

void Zab::look(Step& step) {
  if (const auto* following = std::get_if<Following>(&role_); following != nullptr && following->link != no_link) {
    step.out.closes.push_back(following->link);
  }
  if (const auto* leading = std::get_if<Leading>(&role_)) {
    for (const auto& [link, learner] : leading->learners) step.out.closes.push_back(link);
  }
  ++round_;
  auto& looking = role_.emplace<Looking>();
  looking.proposal = own_vote();
  looking.votes[config_.local] = looking.proposal;
  tell_all(step);
  count_votes(step, looking);
}

Notification Zab::own_notification() const {
  Notification own{.from = config_.local, .round = round_, .vote = own_vote()};
  if (const auto* looking = std::get_if<Looking>(&role_)) {
    own.vote = looking->proposal;
  } else {
    own.state = std::holds_alternative<Leading>(role_) ? ServerState::leading : ServerState::following;
    own.vote.leader = leader();
  }
  return own;
}

void Zab::tell_all(Step& step) {
  auto& looking = std::get<Looking>(role_);
  looking.tells_again_after = first_repetition;
  looking.tells_at = step.now + first_repetition;
  for (const ServerId voter : config_.voters) {
    if (voter != config_.local) step.out.notifications.push_back({.to = voter, .notification = own_notification()});
  }
}

void Zab::handle(Step& step, const NotificationReceived& event) {
  const Notification& heard = event.notification;
  if (!is_voter(heard.from) || heard.from == config_.local || !is_voter(heard.vote.leader)) return;
  auto* looking = std::get_if<Looking>(&role_);
  if (looking == nullptr) {
    if (heard.state == ServerState::looking) {
      step.out.notifications.push_back({.to = heard.from, .notification = own_notification()});
    }
    return;
  }
  if (heard.state == ServerState::looking) return hear_vote(step, *looking, heard);
  hear_settled(step, *looking, heard);
}

void Zab::hear_vote(Step& step, Looking& looking, const Notification& heard) {
  looking.settled.erase(heard.from);
  const bool is_new_round = heard.round > round_;
  const Vote best = std::max(heard.vote, is_new_round ? own_vote() : looking.proposal);
  if (heard.round < round_ || (!is_new_round && heard.vote < looking.proposal)) {
    // It has not heard of this server's vote, or of this round.
    step.out.notifications.push_back({.to = heard.from, .notification = own_notification()});
    if (heard.round < round_) return;
  }
  if (is_new_round) {
    round_ = heard.round;
    looking.votes.clear();
  }
  if (is_new_round || best > looking.proposal) {
    looking.proposal = best;
    looking.decides_at = end_of_time;
    tell_all(step);
  }
  looking.votes[config_.local] = looking.proposal;
  looking.votes[heard.from] = heard.vote;
  count_votes(step, looking);
}

// Others have a leader already. It is followed if it and enough others say so that this server makes them a majority.
void Zab::hear_settled(Step& step, Looking& looking, const Notification& heard) {
  looking.votes.erase(heard.from);
  looking.settled[heard.from] = heard;
  const ServerId leader = heard.vote.leader;
  const auto word = looking.settled.find(leader);
  if (word == looking.settled.end() || word->second.state != ServerState::leading) return;
  const auto agree = std::ranges::count_if(looking.settled, [&](const auto& one) { return one.second.vote.leader == leader; });
  if (static_cast<std::size_t>(agree) + 1 < majority()) return;
  reached<"ensemble: a server joins a leader that others have elected">();
  round_ = word->second.round;
  follow(step, leader);
}

void Zab::count_votes(Step& step, Looking& looking) {
  SQUALL_ASSERT(looking.proposal >= own_vote(), "a server never votes for a history older than its own");
  SQUALL_ASSERT(looking.votes.size() <= config_.voters.size(), "only voters are counted");
  const auto agree = static_cast<std::size_t>(
      std::ranges::count_if(looking.votes, [&](const auto& one) { return one.second == looking.proposal; }));
  if (agree == config_.voters.size()) return settle(step, looking.proposal.leader);
  if (agree < majority()) {
    looking.decides_at = end_of_time;
  } else if (looking.decides_at == end_of_time) {
    looking.decides_at = step.now + decision_wait;
  }
}

void Zab::settle(Step& step, ServerId leader) {
  if (leader == config_.local) return lead(step);
  follow(step, leader);
}

void Zab::poll(Step& step, Looking& looking) {
  if (step.now >= looking.decides_at) return settle(step, looking.proposal.leader);
  if (step.now < looking.tells_at) return;
  const Duration after = std::min<Duration>(2 * looking.tells_again_after, config_.tick_time);
  tell_all(step);
  looking.tells_again_after = after;
  looking.tells_at = step.now + after;
}

}  // namespace squall::zookeeper
