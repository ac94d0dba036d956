#include "broker/zookeeper/ensemble/zab/zab.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/overloaded.h"

namespace squall::zookeeper {

Zab::Zab(ZabConfig config, ZabRestored restored)
    : config_{std::move(config)},
      epochs_{restored.epochs},
      history_{std::move(restored.history)},
      committed_{history_.start()},
      durable_{history_.last()} {
  SQUALL_ASSERT(is_voter(config_.local), "a server is one of its ensemble");
}

void Zab::start(Instant now, ZabEffects& effects) {
  Step step{now, effects};
  look(step);
  finish(step);
}

void Zab::step(Instant now, const ZabEvent& event, ZabEffects& effects) {
  const Zxid committed_before = committed_;
  Step step{now, effects};
  std::visit([&](const auto& one) { handle(step, one); }, event);
  finish(step);
  SQUALL_ASSERT(committed_ >= committed_before, "the commit point never decreases");
}

void Zab::finish(Step& step) {
  if (std::exchange(flush_due_, false)) {
    step.out.disk.push_back(FlushLog{.generation = generation_, .last = history_.last()});
  }
  next_deadline_ = compute_deadline();
  check_invariants();
}

void Zab::handle(Step& step, const Tick& /*tick*/) {
  std::visit([&](auto& role) { poll(step, role); }, role_);
}

void Zab::handle(Step& step, const MessageReceived& event) {
  if (auto* leading = std::get_if<Leading>(&role_)) return hear(step, *leading, event.link, event.message);
  auto* following = std::get_if<Following>(&role_);
  if (following != nullptr && event.link == following->link) return hear(step, *following, event.message);
  step.out.closes.push_back(event.link);  // from one who takes this server for its leader, and will ask again
}

void Zab::handle(Step& step, const LinkHeard& event) {
  auto* following = std::get_if<Following>(&role_);
  if (following != nullptr && event.link == following->link) {
    following->gives_up_at = step.now + config_.init_limit * config_.tick_time;
  }
}

void Zab::handle(Step& step, const LinkClosed& event) {
  if (auto* leading = std::get_if<Leading>(&role_)) {
    leading->learners.erase(event.link);
    return;
  }
  auto* following = std::get_if<Following>(&role_);
  if (following == nullptr || event.link != following->link) return;
  following->link = no_link;
  dial_later(step, *following);
}

void Zab::handle(Step& step, const LogFlushed& event) {
  if (event.generation != generation_) return;
  durable_ = std::max(durable_, event.last);
  if (auto* following = std::get_if<Following>(&role_)) return acknowledge(step, *following);
  auto* leading = std::get_if<Leading>(&role_);
  if (leading == nullptr) return;
  adopt_own_epoch(step, *leading);
  if (leading->phase == Leading::Phase::broadcasting) advance_commit(step, *leading);
}

// ---- what all roles use ----

void Zab::append(Step& step, Entry entry) {
  step.out.disk.push_back(AppendEntry{entry});
  history_.append(std::move(entry));
  flush_due_ = true;
}

void Zab::store(Step& step, Epochs epochs) {
  SQUALL_ASSERT(epochs.accepted >= epochs_.accepted && epochs.current >= epochs_.current, "stored epochs never decrease");
  epochs_ = epochs;
  step.out.disk.push_back(StoreEpochs{epochs});
}

void Zab::send(Step& step, LinkId link, LinkMessage message) {
  step.out.messages.push_back({.link = link, .message = std::move(message)});
}

void Zab::contradict(std::string_view what) {
  if (contradiction_.empty()) contradiction_ = what;
}

bool Zab::is_voter(ServerId id) const { return std::ranges::find(config_.voters, id) != config_.voters.end(); }

// ---- what others may know ----

bool Zab::is_broadcasting() const {
  if (const auto* following = std::get_if<Following>(&role_)) return following->phase == Following::Phase::broadcasting;
  return may_propose();
}

bool Zab::may_propose() const {
  const auto* leading = std::get_if<Leading>(&role_);
  return leading != nullptr && leading->phase == Leading::Phase::broadcasting;
}

ServerId Zab::leader() const {
  return std::visit(
      Overloaded{[](const Looking&) { return no_server; }, [](const Following& following) { return following.leader; },
                 [&](const Leading&) { return config_.local; }},
      role_);
}

Epoch Zab::epoch() const {
  return std::visit(Overloaded{[](const Looking&) { return Epoch{}; }, [](const auto& role) { return role.epoch; }}, role_);
}

LinkId Zab::link_to_leader() const {
  const auto* following = std::get_if<Following>(&role_);
  return following == nullptr ? no_link : following->link;
}

ServerId Zab::follower(LinkId link) const {
  const auto* leading = std::get_if<Leading>(&role_);
  if (leading == nullptr) return no_server;
  const auto found = leading->learners.find(link);
  const bool follows = found != leading->learners.end() && found->second.phase == Learner::Phase::following;
  return follows ? found->second.id : no_server;
}

Instant Zab::compute_deadline() const {
  return std::visit(Overloaded{[](const Looking& looking) { return std::min(looking.tells_at, looking.decides_at); },
                               [](const Following& following) { return std::min(following.gives_up_at, following.dials_at); },
                               [](const Leading& leading) { return std::min(leading.gives_up_at, leading.pings_at); }},
                    role_);
}

void Zab::check_invariants() const {
  SQUALL_ASSERT(committed_ >= history_.start() && committed_ <= history_.last(), "what is committed is there");
  SQUALL_ASSERT(durable_ <= history_.last(), "only what is there is durable");
  SQUALL_ASSERT(epochs_.current <= epochs_.accepted, "no epoch is current that was not accepted");
  SQUALL_ASSERT(leader_epoch(history_.last()) <= epochs_.accepted, "transactions are of accepted epochs");
  SQUALL_ASSERT(epoch() == Epoch{} || epoch() == epochs_.accepted, "a server acts only in the last epoch that it accepted");
  const auto* leading = std::get_if<Leading>(&role_);
  if (leading == nullptr || leading->phase != Leading::Phase::broadcasting) return;
  SQUALL_ASSERT(epochs_.current == leading->epoch, "a leader has its own epoch's history");
  SQUALL_ASSERT(leading->learners.size() < config_.voters.size(), "a follower is counted once");
  SQUALL_ASSERT(leading->counter == 0 || history_.last() == zxid_in(leading->epoch, leading->counter),
                "the leader's history ends with its last proposal");
}

std::string_view role_name(const ZabRole& role) {
  return std::visit(Overloaded{[](const Looking&) { return std::string_view{"looking"}; },
                               [](const Following&) { return std::string_view{"following"}; },
                               [](const Leading&) { return std::string_view{"leading"}; }},
                    role);
}

}  // namespace squall::zookeeper
