#include "sim/causes/obstacles.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

// Clients retry about once a second, so a fault that rejects their requests has an effect at least this often.
constexpr Duration effect_memory = std::chrono::seconds{2};

bool is_pause(FaultKind kind) { return kind == FaultKind::pause || kind == FaultKind::zombie_producer; }

bool blocks_link(FaultKind kind) {
  return kind == FaultKind::partition || kind == FaultKind::clog || kind == FaultKind::flapping;
}

}  // namespace

void Obstacles::sample() {
  if (machines_ != nullptr) machines_->sample();
  nodes_.resize(cluster_.node_names.size());
  for (const ServerNode& server : cluster_.servers) {
    by_id_[server.plan->id] = server.node;
    if (!server.serving || !cluster_.target.has_process(server.node)) continue;
    nodes_[server.node].served = cluster_.now();
    nodes_[server.node].served_incarnation = cluster_.target.incarnation(server.node);
  }
  sample_faults();
}

void Obstacles::sample_faults() {
  const Instant now = cluster_.now();
  for (; faults_seen_ < record_.faults.size(); ++faults_seen_) {
    const RecordedFault& fault = record_.faults[faults_seen_];
    active_.push_back({static_cast<RecordIndex>(faults_seen_)});
    if (!has_trait(fault.kind, FaultTrait::stops_process) || is_pause(fault.kind)) continue;
    for (const RecordIndex node : fault.nodes) nodes_.at(node).last_stop = active_.back().index;
  }
  std::erase_if(active_, [&](const ActiveFault& one) { return record_.faults[one.index].end <= now; });
  const std::vector<FaultEntry>& entries = cluster_.target.fault_statistics().entries();
  for (ActiveFault& one : active_) {
    const RecordedFault& fault = record_.faults[one.index];
    std::uint64_t effects = 0;
    for (FaultId id = std::max<FaultId>(fault.first_id, 1); id <= fault.last_id; ++id) effects += entries.at(id - 1).effects;
    if (std::exchange(one.effects, effects) < effects) one.last_effect = now;
  }
}

bool Obstacles::is_calm() const {
  return active_.empty() && std::ranges::none_of(cluster_.servers, [this](const ServerNode& one) {
           return (one.lost || !one.absent) && static_cast<bool>(process(one.node));
         });
}

RecordIndex Obstacles::node_of(NodeId server) const {
  const auto found = by_id_.find(server);
  return found == by_id_.end() ? not_recorded : found->second;
}

const ServerNode* Obstacles::server_at(RecordIndex node) const {
  const bool is_server = node >= cluster_.first_node && node - cluster_.first_node < cluster_.servers.size();
  return is_server ? &cluster_.servers[node - cluster_.first_node] : nullptr;
}

template <class Accepts>
RecordIndex Obstacles::active_fault(const Accepts& accepts, std::optional<Instant> since) const {
  for (const ActiveFault& one : active_ | std::views::reverse) {
    if ((!since || one.last_effect >= since) && accepts(record_.faults[one.index])) return one.index;
  }
  return not_recorded;
}

RecordIndex Obstacles::fault_with_trait(RecordIndex node, FaultTrait trait) const {
  return active_fault([&](const RecordedFault& one) { return one.is_on(node) && has_trait(one.kind, trait); }, Instant{});
}

// The last thing that has stopped the node is the reason, until the node serves again.
Obstacle Obstacles::not_serving(Obstacle::Kind kind, RecordIndex node) const {
  const NodeHistory& history = nodes_.at(node);
  const RecordedFault* const stop = history.last_stop == not_recorded ? nullptr : &record_.faults[history.last_stop];
  if (stop != nullptr && stop->is_active(cluster_.now())) return {.kind = kind, .node = node, .fault = history.last_stop};
  const RecordIndex exit = record_.last_exit_of(node);
  const auto is_on_node = [node](const RecordedFault& one) { return one.is_on(node) && !is_operator_step(one.kind); };
  if (exit != not_recorded && record_.exits[exit].last >= std::max(history.served, stop != nullptr ? stop->end : Instant{})) {
    const RecordIndex fault = active_fault(is_on_node, record_.exits[exit].last - effect_memory);
    // Without a fault that lasts, a slow start after an exit has its own reason.
    const bool is_start = kind != Obstacle::Kind::down && fault == not_recorded;
    return {.kind = is_start ? kind : Obstacle::Kind::exited, .node = node, .fault = fault, .exit = exit};
  }
  if (stop != nullptr && stop->end >= history.served) return {.kind = kind, .node = node, .fault = history.last_stop};
  return {
      .kind = kind, .node = node, .fault = active_fault([](const RecordedFault& one) { return is_operator_step(one.kind); })};
}

Obstacle Obstacles::stopped(RecordIndex node) const {
  using enum Obstacle::Kind;
  if (node == not_recorded) return {};
  const ProcessState state = cluster_.target.state(node);
  if (state == ProcessState::running) return {};
  if (state == ProcessState::paused) {
    // Without a pause, its only thread waits in a disk write.
    const RecordIndex fault = active_fault([node](const RecordedFault& one) { return is_pause(one.kind) && one.is_on(node); });
    return fault == not_recorded ? Obstacle{} : Obstacle{.kind = paused, .node = node, .fault = fault};
  }
  const ServerNode* const server = server_at(node);
  return not_serving(server != nullptr && server->lost ? lost : down, node);
}

Obstacle Obstacles::last_stop(RecordIndex node, Instant since) const {
  const RecordIndex fault = nodes_.at(node).last_stop;
  const bool is_recent = fault != not_recorded && record_.faults[fault].end >= since;
  return {.kind = Obstacle::Kind::down, .node = node, .fault = is_recent ? fault : not_recorded};
}

RecordIndex Obstacles::cause_of_catch_up(RecordIndex node) const {
  if (node == not_recorded) return not_recorded;
  const RecordIndex step = active_fault(
      [](const RecordedFault& one) { return one.kind == FaultKind::rolling_restart || one.kind == FaultKind::drain; });
  if (step != not_recorded && cluster_.target.incarnation(node) > 1) return step;
  return nodes_.at(node).is_back_in_sync ? not_recorded : nodes_.at(node).last_stop;
}

void Obstacles::note_replicas(const std::set<RecordIndex>& lagging, std::set<RecordIndex> reassignment_targets) {
  reassignment_targets_ = std::move(reassignment_targets);
  for (const ServerNode& server : cluster_.servers) {
    NodeHistory& history = nodes_.at(server.node);
    history.is_back_in_sync = !process(server.node) && (history.is_back_in_sync || !lagging.contains(server.node));
  }
}

Obstacle Obstacles::process(RecordIndex node) const {
  if (const Obstacle obstacle = stopped(node)) return obstacle;
  const ServerNode* const server = server_at(node);
  // A server in its controlled shutdown still works.
  if (server == nullptr || server->serving || cluster_.target.incarnation(node) == nodes_.at(node).served_incarnation)
    return {};
  const ServerInspector* const inspected = cluster_.inspect(*server);
  const bool is_loading = inspected != nullptr && inspected->is_loading_logs();
  const Obstacle::Kind kind = is_loading ? Obstacle::Kind::loading_logs : Obstacle::Kind::starting;
  // The start of a program takes almost no virtual time, unless it is slowed down.
  const auto slows_all_threads = [&](const RecordedFault& one) {
    const auto spec = std::ranges::find(cluster_.plan.faults, one.name, &FaultSpec::name);
    return inspected == nullptr && one.kind == FaultKind::slow_cpu && one.is_on(node) && spec != cluster_.plan.faults.end() &&
           spec->value("threads") == Value::word("*");
  };
  const RecordIndex slowdown = active_fault(slows_all_threads, cluster_.now() - effect_memory);
  return slowdown == not_recorded ? not_serving(kind, node) : Obstacle{.kind = kind, .node = node, .fault = slowdown};
}

Obstacle Obstacles::link(RecordIndex peer, RecordIndex server) const {
  if (peer == not_recorded || server == not_recorded || peer == server) return {};
  Obstacle cut{.kind = Obstacle::Kind::link_cut, .node = server, .peer = peer};
  if (machines_ == nullptr) {
    cut.fault = active_fault([&](const RecordedFault& one) { return blocks_link(one.kind) && one.is_between(peer, server); });
    return cut.fault == not_recorded ? Obstacle{} : cut;
  }
  if (machines_->has_late_name(server)) {
    cut.fault = active_fault([server](const RecordedFault& one) { return one.kind == FaultKind::dns && one.is_on(server); });
    if (cut.fault != not_recorded) return cut;
  }
  const FaultId id = machines_->cut_by(peer, server);
  cut.fault = record_.fault_with_id(id);
  return id == 0 ? Obstacle{} : cut;
}

Obstacle Obstacles::between(RecordIndex peer, RecordIndex server) const {
  const Obstacle obstacle = process(server);
  return obstacle ? obstacle : link(peer, server);
}

bool Obstacles::is_silent(RecordIndex peer, RecordIndex server) const {
  const ProcessState state = cluster_.target.state(server);
  return state == ProcessState::powered_off || state == ProcessState::paused || link(peer, server) || connection(peer, server);
}

Obstacle Obstacles::connection(RecordIndex peer, RecordIndex server) const {
  if (machines_ == nullptr || peer == not_recorded || server == not_recorded) return {};
  const PathState path = machines_->path(peer, server);
  if (path.kind == PathState::Kind::delayed) return effective_fault(peer, server);
  if (path.kind < PathState::Kind::retransmission) return {};
  const bool is_forgotten = path.kind == PathState::Kind::silent;
  return {.kind = is_forgotten ? Obstacle::Kind::silent_connection : Obstacle::Kind::retransmission,
          .node = server,
          .peer = peer,
          .fault = is_forgotten && path.fault == 0 ? nodes_.at(server).last_stop : record_.fault_with_id(path.fault)};
}

Obstacle Obstacles::transfer(RecordIndex peer, RecordIndex server) const {
  using enum PathState::Kind;
  if (machines_ == nullptr || peer == not_recorded || server == not_recorded) return {};
  const PathState path = machines_->path(peer, server);
  const RecordIndex fault = record_.fault_with_id(path.fault);
  switch (path.kind) {
    case network_in: return {.kind = Obstacle::Kind::network_in, .node = path.node, .fault = fault};
    case network_out: return {.kind = Obstacle::Kind::network_out, .node = path.node, .fault = fault};
    case link_bandwidth: return {Obstacle::Kind::link_bandwidth, server, peer, fault};
    case tcp_window: {
      const auto is_on_link = [&](const RecordedFault& one) { return one.is_between(peer, server); };
      return {Obstacle::Kind::tcp_window, server, peer, active_fault(is_on_link, Instant{})};
    }
    default: return {};
  }
}

Obstacle Obstacles::quota(RecordIndex peer, RecordIndex server) const {
  const bool is_throttled = machines_ != nullptr && server != not_recorded && machines_->is_throttled(peer, server);
  return is_throttled ? Obstacle{.kind = Obstacle::Kind::quota, .node = server} : Obstacle{};
}

Obstacle Obstacles::machine(RecordIndex node) const {
  using enum Obstacle::Kind;
  if (machines_ == nullptr || node == not_recorded) return {};
  const MachineLoad& load = machines_->load(node);
  const auto slows_cpu = [node](const RecordedFault& one) { return one.kind == FaultKind::slow_cpu && one.is_on(node); };
  if (load.is_cpu_saturated) return {.kind = cpu, .node = node, .fault = active_fault(slows_cpu)};
  if (load.is_disk_saturated) return {.kind = disk, .node = node, .fault = fault_with_trait(node, FaultTrait::slows_disk)};
  if (load.has_queued_jobs) return {.kind = threads, .node = node, .fault = active_fault(slows_cpu)};
  if (load.has_serial_disk_waits) return {.kind = disk, .node = node, .fault = fault_with_trait(node, FaultTrait::slows_disk)};
  return {};
}

Obstacle Obstacles::connection_quota(RecordIndex server) const {
  const bool is_delayed = machines_ != nullptr && server != not_recorded && machines_->load(server).delays_accepts;
  return is_delayed ? Obstacle{.kind = Obstacle::Kind::connection_quota, .node = server} : Obstacle{};
}

Obstacle Obstacles::controller(RecordIndex node) const {
  const Obstacle obstacle = machine(node);
  if (obstacle || machines_ == nullptr || node == not_recorded || !machines_->load(node).has_busy_background) return obstacle;
  const auto slows_cpu = [node](const RecordedFault& one) { return one.kind == FaultKind::slow_cpu && one.is_on(node); };
  return {.kind = Obstacle::Kind::controller_thread, .node = node, .fault = active_fault(slows_cpu)};
}

Obstacle Obstacles::bootstrap(RecordIndex client) const {
  for (const ServerNode& server : cluster_.servers) {
    if (!server.is_current_broker()) continue;
    Obstacle obstacle = is_silent(client, server.node) ? between(client, server.node) : Obstacle{};
    if (!obstacle) obstacle = connection(client, server.node);
    if (!obstacle) obstacle = machine(server.node);
    if (!obstacle) obstacle = connection_quota(server.node);
    if (obstacle) return obstacle;
  }
  return {};
}

Obstacle Obstacles::effective_fault(RecordIndex peer, RecordIndex server) const {
  const auto is_near = [&](const RecordedFault& one) {
    return !is_operator_step(one.kind) && (one.is_on(peer) || one.is_on(server) || one.is_between(peer, server));
  };
  RecordIndex fault = active_fault(is_near, cluster_.now() - effect_memory);
  // One effect of these can hold a request for as long as they last.
  const auto holds_requests = [&](const RecordedFault& one) {
    return is_near(one) &&
           (is_request_fault(one.kind) || has_trait(one.kind, FaultTrait::on_connections) || machines_ == nullptr);
  };
  if (fault == not_recorded) fault = active_fault(holds_requests, Instant{});
  return fault == not_recorded ? Obstacle{} : Obstacle{.kind = Obstacle::Kind::fault, .node = server, .fault = fault};
}

std::optional<Shortage> Obstacles::descriptor_shortage(RecordIndex node) const {
  if (machines_ == nullptr) return std::nullopt;
  const std::optional<sim::OpenDescriptors>& open = machines_->load(node).first_shortage;
  if (!open) return std::nullopt;
  Shortage shortage{
      Shortage::Kind::descriptors, node, open->at, {{{ResourceUser::Kind::files}, static_cast<std::int64_t>(open->files)}}};
  for (const auto& [peer, count] : open->connections) shortage.users[user_of(peer)] += count;
  return shortage;
}

ResourceUser Obstacles::user_of(std::uint32_t peer) const {
  using enum ResourceUser::Kind;
  if (server_at(peer) != nullptr) return {replication};
  const std::size_t first_client = cluster_.first_node + cluster_.servers.size();
  if (peer >= first_client && peer - first_client < cluster_.clients.size())
    return {workload, static_cast<RecordIndex>(cluster_.clients[peer - first_client]->workload)};
  const bool is_real_client =
      std::ranges::any_of(cluster_.outside_clients, [peer](const auto& one) { return one->node == peer; });
  return is_real_client ? ResourceUser{client, peer} : ResourceUser{background};
}

ResourceUser Obstacles::replica_user(RecordIndex follower) const {
  using enum ResourceUser::Kind;
  if (reassignment_targets_.contains(follower)) return {reassignment};
  const RecordIndex fault = nodes_.at(follower).is_back_in_sync ? not_recorded : cause_of_catch_up(follower);
  return fault == not_recorded ? ResourceUser{replication} : ResourceUser{catch_up, fault};
}

void Obstacles::add_users(const Obstacle& obstacle, ResourceShares& users) const {
  using sim::Usage;
  if (machines_ == nullptr || server_at(obstacle.node) == nullptr) return;
  const auto add = [&](Usage usage) {
    for (const auto& [peer, amounts] : machines_->load(obstacle.node).usage) {
      ResourceUser user = user_of(peer);
      // The count is by node, so it includes the other replicas of a broker that gets new ones, or that catches up.
      const bool receives = usage == Usage::network_in || usage == Usage::disk_writes;
      if (user.kind == ResourceUser::Kind::replication) user = replica_user(receives ? obstacle.node : peer);
      user.reads_disk = usage == Usage::disk_reads;
      if (const std::int64_t amount = amounts.at(std::to_underlying(usage)); amount > 0) users[user] += amount;
    }
  };
  switch (obstacle.kind) {
    case Obstacle::Kind::cpu: return add(Usage::cpu);
    case Obstacle::Kind::threads: return add(Usage::threads);
    case Obstacle::Kind::network_in: return add(Usage::network_in);
    case Obstacle::Kind::network_out: return add(Usage::network_out);
    case Obstacle::Kind::disk: add(Usage::disk_reads); return add(Usage::disk_writes);
    default: return;
  }
}

}  // namespace squall::scenarios
