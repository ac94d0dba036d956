// What the core wants done, in the order of its effects.
#include <fmt/format.h>

#include "broker/zookeeper/node_state.h"
#include "broker/zookeeper/observer.h"
#include "broker/zookeeper/wire/frame.h"
#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/overloaded.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"

namespace squall::zookeeper {
namespace {

void add_reported_sessions(const LinkMessage& message, std::vector<SessionId>& sessions) {
  const auto* const aside = std::get_if<Aside>(&message);
  if (aside == nullptr) return;
  Word word;
  JuteReader reader{aside->bytes};
  reader.value(word);
  if (const auto* const report = std::get_if<HeardOf>(&word.record))
    sessions.insert(sessions.end(), report->sessions.begin(), report->sessions.end());
}

SessionStep session_step_of(const Server& server, Instant now, const ServerEvent& event, std::span<const MessageTo> sent,
                            std::span<const SessionId> expired) {
  using std::chrono::milliseconds;
  const Zab& zab = server.zab();
  SessionStep step{.now = now, .serves = zab.is_broadcasting(), .leads = zab.may_propose()};
  const auto* const request = std::get_if<ClientSaid>(&event);
  if (const Client* const client = request == nullptr ? nullptr : server.client_at(request->connection)) {
    step.client = SessionStep::Entry{.id = client->session, .timeout = milliseconds{client->timeout_ms}};
    step.is_client_accepted = client->phase == Client::Phase::open;
  }
  if (const auto* const received = std::get_if<MessageReceived>(&event)) {
    step.is_leader_ping = received->link == zab.link_to_leader() && std::holds_alternative<Ping>(received->message);
    if (zab.follower(received->link) != no_server) add_reported_sessions(received->message, step.reported);
  }
  if (step.is_leader_ping) {
    for (const MessageTo& one : sent) add_reported_sessions(one.message, step.reported);
  }
  for (const SessionId id : expired) {
    const auto stored = server.tree().sessions().find(id);
    if (stored != server.tree().sessions().end())
      step.expired.push_back({.id = id, .timeout = milliseconds{stored->second.timeout_ms}});
  }
  return step;
}

}  // namespace

void NodeState::start_core(ServerRestored restored) {
  const std::int64_t tick_ms = to_ms(config.tick_time);
  ServerConfig core{.zab = {.local = config.id,
                            .voters = {},
                            .tick_time = config.tick_time,
                            .init_limit = config.init_limit,
                            .sync_limit = config.sync_limit},
                    .timeout_ms_min = static_cast<std::int32_t>(to_ms(config.timeout_min())),
                    .timeout_ms_max = static_cast<std::int32_t>(to_ms(config.timeout_max()))};
  SQUALL_ASSERT(tick_ms > 0, "a tick takes time");
  for (const PeerConfig& one : config.peers) core.zab.voters.push_back(one.id);
  if (core.zab.voters.empty()) core.zab.voters.push_back(config.id);
  server = std::make_unique<Server>(std::move(core), world.fork_random("sessions"), std::move(restored));
  const Seen before = look();
  const Instant now = world.now();
  const WallTime wall = world.wall_now();
  server->start({now, wall}, pending);
  note(before);
}

void NodeState::step(const ServerEvent& event) {
  if (ended()) return;
  const Seen before = look();
  const Instant now = world.now();
  const WallTime wall = world.wall_now();
  const std::size_t earlier_messages = pending.zab.messages.size();
  server->step({now, wall}, event, pending);
  if (observer != nullptr) {
    const auto* notified = std::get_if<NotificationReceived>(&event);
    observer->stepped(notified == nullptr ? nullptr : &notified->notification, server->zab().leader());
    observer->handled(
        session_step_of(*server, now, event, std::span{pending.zab.messages}.subspan(earlier_messages), pending.expired));
  }
  note(before);
}

void NodeState::note(const Seen& before) {
  if (const Seen now = look(); now != before) {
    const bool leads = now.serves && server->zab().leader() == config.id;
    if (observer != nullptr && leads) observer->leading(now.epoch, server->tree().applied());
    if (now.serves) world.metrics().counter("squall_zookeeper_leader_changes_total").add();
    world.emit(runtime::EventName::zab_role_changed, {{"role", now.role},
                                                      {"epoch", std::int64_t{now.epoch.value()}},
                                                      {"leader", server->zab().leader().value()},
                                                      {"serves", std::int64_t{now.serves}}});
  }
  for (const AppliedTransaction& applied : std::exchange(pending.applied, {})) {
    ++applied_since_snapshot;
    applied_count.add();
    if (observer != nullptr) observer->applied(applied.zxid, *applied.payload);
    world.emit(runtime::EventName::transaction_applied,
               {{"zxid", applied.zxid.value()}, {"crc", std::int64_t{crc32c(*applied.payload)}}});
  }
  for (const SessionId session : std::exchange(pending.expired, {})) {
    world.metrics().counter("squall_zookeeper_expired_sessions_total").add();
    world.emit(runtime::EventName::session_expired, {{"session", session.value()}});
  }
  hand_out(std::exchange(pending.clients, {}));
  if (!server->contradiction().empty()) {
    return fail(
        {.code = ExitCode::corrupt_metadata,
         .message = fmt::format("{}: {}; if the other servers have a quorum, move all files but myid out of dataDir and "
                                "restart: this server will resync from them; otherwise restore dataDir from a backup",
                                config.data_dir, server->contradiction())});
  }
  const ZabEffects& zab = pending.zab;
  if (!zab.disk.empty() || !zab.notifications.empty() || !zab.opens.empty() || !zab.messages.empty() || !zab.closes.empty()) {
    work.notify_all();
  }
  if (server->next_deadline() < armed) time.notify_all();
  if (applied_since_snapshot >= snapshot_after) snapshots.notify_all();
}

void NodeState::fail(NodeError error) {
  if (ended()) return;
  failure = std::move(error);
  end();
}

// Everybody who waits finds out.
void NodeState::end() {
  for (const auto& port : {client_port.get(), quorum_port.get(), election_port.get()}) {
    if (port != nullptr) port->close();
  }
  for (const auto& [id, client] : clients) {
    client->end(world);
    client->connection->close();
  }
  for (const auto& [id, link] : links) {
    link->end(world);
    if (link->connection != nullptr) link->connection->close();
  }
  for (const auto& [id, voice] : voices) {
    voice->news.notify_all();
    if (voice->connecting) world.cancel(std::exchange(voice->connecting, {}));
  }
  for (runtime::Condition* waiting : {&work, &time, &wishes, &snapshots, &over}) waiting->notify_all();
}

// ---- the fibers ----

void NodeState::drive() {
  while (!ended()) {
    const ZabEffects& zab = pending.zab;
    if (zab.disk.empty() && zab.notifications.empty() && zab.opens.empty() && zab.messages.empty() && zab.closes.empty()) {
      work.wait();
      continue;
    }
    if (!carry_out(std::exchange(pending, {}))) return;
  }
}

void NodeState::keep_time() {
  while (!ended()) {
    armed = server->next_deadline();
    if (!runtime::has_passed(world, armed)) {
      (void)time.wait_until(armed);
      continue;
    }
    step(Tick{});
    world.yield();  // a tick that asks for the next one at once holds nobody up
  }
}

void NodeState::keep_flushing() {
  while (!ended()) {
    if (!flush_wish) {
      wishes.wait();
      continue;
    }
    const FlushLog wish = *std::exchange(flush_wish, std::nullopt);
    if (!succeeded(store->flush())) return;
    step(LogFlushed{.generation = wish.generation, .last = wish.last});
  }
}

void NodeState::keep_snapshots() {
  while (!ended()) {
    if (applied_since_snapshot < snapshot_after) {
      snapshots.wait();
      continue;
    }
    // Not all servers at the same transaction.
    const std::int64_t half = std::max<std::int64_t>(config.snap_count / 2, 1);
    snapshot_after = snapshot_random.between(half, 2 * half);
    applied_since_snapshot = 0;
    if (!succeeded(store->take_snapshot(server->tree().image(), config.snap_retain_count))) return;
  }
}

// ---- effects ----

bool NodeState::succeeded(const NodeResult<void>& result) {
  if (!result) fail(result.error());
  return !ended();
}

bool NodeState::carry_out(ServerEffects effects) {
  if (!carry_out_disk(effects.zab.disk)) return false;
  for (const NotificationTo& one : effects.zab.notifications) {
    const auto voice = voices.find(one.to);
    if (voice == voices.end()) continue;
    voice->second->word = one.notification;
    voice->second->news.notify_all();
  }
  for (const OpenLink& open : effects.zab.opens) open_link(open);
  for (const MessageTo& message : effects.zab.messages) send(message, effects);
  for (const LinkId link : effects.zab.closes) {
    if (const auto found = links.find(link); found != links.end()) found->second->end(world);
  }
  return !ended();
}

// Appends that follow each other are one write.
bool NodeState::carry_out_disk(std::vector<DiskOperation>& operations) {
  std::vector<Entry> entries;
  std::optional<FlushLog> flush;
  for (DiskOperation& operation : operations) {
    if (auto* append = std::get_if<AppendEntry>(&operation)) {
      entries.push_back(std::move(append->entry));
      continue;
    }
    if (const auto* wish = std::get_if<FlushLog>(&operation)) {
      flush = *wish;
      continue;
    }
    if (!succeeded(store->append(std::exchange(entries, {}))) || !carry_out_one(operation)) return false;
    if (observer != nullptr && !std::holds_alternative<StoreEpochs>(operation)) observer->log_replaced();
  }
  if (!succeeded(store->append(entries))) return false;
  if (!flush) return true;
  // Not before: what it speaks of is written now.
  flush_wish = flush;
  wishes.notify_all();
  return true;
}

bool NodeState::carry_out_one(const DiskOperation& operation) {
  return std::visit(Overloaded{[&](const StoreEpochs& epochs) { return succeeded(store->store(epochs.epochs)); },
                               [&](const TruncateLog& truncate) { return succeeded(store->truncate(truncate.last)); },
                               [&](const InstallSnapshot& install) {
                                 const auto file = std::exchange(received, std::nullopt);
                                 SQUALL_ASSERT(file, "a snapshot is kept until it is installed");
                                 return succeeded(store->install(*file, install.zxid));
                               },
                               [](const auto&) { return true; }},  // appends and flushes are gathered
                    operation);
}

void NodeState::send(const MessageTo& message, const ServerEffects& effects) {
  const auto link = links.find(message.link);
  if (link == links.end()) return;
  if (observer != nullptr) observer->sending(message.message);
  ByteBuffer frame;
  append_frame(frame, LinkFrame{message.message});
  link->second->out.add(frame);
  if (const auto* snapshot = std::get_if<SnapshotOf>(&message.message))
    link->second->out.add(effects.images.at(snapshot->zxid));
}

}  // namespace squall::zookeeper
