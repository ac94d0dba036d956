#include "broker/zookeeper/ensemble/server/server.h"

#include "broker/zookeeper/ensemble/server/leadership.h"
#include "core/base/assert.h"

namespace squall::zookeeper {
namespace {

ZabRestored history_of(const ServerRestored& restored, const Tree& tree) {
  ZabRestored zab{.epochs = restored.epochs, .history = History{tree.applied()}};
  for (const Entry& entry : restored.entries) zab.history.append(entry);
  return zab;
}

}  // namespace

Server::Server(ServerConfig config, Random random, ServerRestored restored)
    : config_{std::move(config)},
      random_{random},
      patience_{config_.zab.tick_time},
      tree_{restored.image == nullptr ? std::make_unique<Tree>() : std::make_unique<Tree>(*restored.image)},
      zab_{config_.zab, history_of(restored, *tree_)} {}

Server::~Server() = default;

void Server::start(Clock clock, ServerEffects& effects) {
  Step step{patience_.advance(clock.now), clock.wall, effects};
  zab_.start(step.now, effects.zab);
  settle(step);
}

void Server::step(Clock clock, const ServerEvent& event, ServerEffects& effects) {
  Step step{patience_.advance(clock.now), clock.wall, effects};
  const std::size_t told_before = effects.zab.messages.size();
  std::visit([&](const auto& one) { handle(step, one); }, event);
  settle(step);
  for (std::size_t at = told_before; at < effects.zab.messages.size(); ++at) {
    const auto* snapshot = std::get_if<SnapshotOf>(&effects.zab.messages[at].message);
    if (snapshot == nullptr) continue;
    SQUALL_ASSERT(snapshot->zxid == tree_->applied(), "a snapshot is of the state as the step leaves it");
    auto& image = effects.images[snapshot->zxid];
    if (image == nullptr) image = tree_->image();
  }
}

Instant Server::next_deadline() const {
  Instant deadline = zab_.next_deadline();
  if (leadership_ != nullptr) deadline = std::min(deadline, leadership_->tracker.next_expiry());
  return patience_.real(deadline);
}

std::string_view Server::contradiction() const { return contradiction_.empty() ? zab_.contradiction() : contradiction_; }

void Server::handle(Step& step, const MessageReceived& event) {
  zab_.step(step.now, event, step.out.zab);
  if (const auto* aside = std::get_if<Aside>(&event.message)) return hear_aside(step, event.link, *aside);
  const bool reports = std::holds_alternative<Ping>(event.message) && event.link == zab_.link_to_leader();
  if (!reports || heard_of_.empty()) return;
  ask(step, Word{HeardOf{{heard_of_.begin(), heard_of_.end()}}});
  heard_of_.clear();
}

void Server::handle(Step& step, const Tick& event) {
  zab_.step(step.now, event, step.out.zab);
  if (leadership_ != nullptr && zab_.may_propose()) expire_sessions(step);
}

void Server::handle(Step& step, const ImageReceived& event) {
  zab_.step(step.now, SnapshotReceived{.link = event.link, .zxid = event.image->zxid}, step.out.zab);
  if (zab_.history().start() == event.image->zxid && tree_->applied() < event.image->zxid) {
    tree_ = std::make_unique<Tree>(*event.image);
  }
}

// What follows from the step for the tree and for the clients.
void Server::settle(Step& step) {
  apply_committed(step);
  if (leadership_ != nullptr && (!zab_.may_propose() || leadership_->epoch != zab_.epoch())) {
    leadership_.reset();
    close_all(step);
  }
  if (!zab_.is_broadcasting()) close_all(step);
  if (zab_.may_propose() && leadership_ == nullptr) {
    leadership_ = std::make_unique<Leadership>(zab_.epoch(), *tree_, config_.zab.tick_time, step.now);
  }
}

void Server::apply_committed(Step& step) {
  if (zab_.committed() <= tree_->applied()) return;
  const Entry* entry = zab_.history().next(tree_->applied());
  for (; entry != nullptr && entry->zxid <= zab_.committed(); entry = zab_.history().next(tree_->applied())) {
    apply(step, *entry);
    if (!contradiction_.empty()) return;
  }
  if (leadership_ != nullptr) leadership_->outlook.forget(tree_->applied());
  zab_.trim(tree_->applied());
}

void Server::apply(Step& step, const Entry& entry) {
  Transaction transaction;
  JuteReader reader{*entry.payload};
  reader.value(transaction);
  if (reader.failed()) {
    contradiction_ = "a committed transaction cannot be read";
    return;
  }
  const Applied applied = tree_->apply(entry.zxid, transaction);
  step.out.applied.push_back({.zxid = entry.zxid, .payload = entry.payload});
  for (const ZnodeEvent& event : applied.events) {
    for (const ConnectionId connection : watches_.trigger(event)) tell(step, connection, event.type, event.path);
  }
  if (const auto ordered = ordered_.extract(entry.zxid); !ordered.empty()) {
    answer_ordered(step, ordered.mapped(), transaction, applied);
  }
  for (const Change& change : transaction.changes) {
    const auto* ended = std::get_if<CloseSession>(&change.record);
    const auto connection = ended == nullptr ? by_session_.end() : by_session_.find(ended->session);
    if (connection != by_session_.end()) close(step, connection->second);
  }
}

}  // namespace squall::zookeeper
