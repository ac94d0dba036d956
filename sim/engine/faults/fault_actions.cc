// Injects a fault that has fired: selects its nodes, updates the supervisor and the fault atlas, and calls the target.
#include <fmt/format.h>

#include <algorithm>

#include "core/base/reached.h"
#include "sim/engine/faults/fault_scheduler.h"
#include "sim/engine/faults/power_cut_survey.h"
#include "sim/engine/supervisor.h"
#include "sim/scenario/language/client_apis.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

// An ensemble flushes what it acknowledges; but any of its servers may be the only one of the next majority that has it.
bool holds_last_copy(Cluster& cluster, ClusterModel& model, NodeIndex node, Harm harm) {
  if (const ServerNode* server = cluster.server_at(node)) return model.atlas.has_last_copy(harm, *server->plan, cluster.now());
  return harm == Harm::stored && cluster.ensemble_at(node) != nullptr;
}

// The highest high watermark of the log on any running server.
Offset committed_end(Cluster& cluster, std::string_view log) {
  Offset end{0};
  for (const ServerNode& server : cluster.servers) {
    const ServerInspector* process = cluster.inspect(server);
    if (process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (fmt::format("{}-{}", replica.topic, replica.partition) == log) end = std::max(end, replica.high_watermark);
    }
  }
  return end;
}

void note_stored_damage(Cluster& cluster, ClusterModel& model, const ServerNode* server, const AppliedFault& fault) {
  if (server == nullptr) return model.atlas.znodes_lost();
  if (fault.watch_damage && cluster.plan.is_cluster()) {
    return fault.watch_damage([&cluster, &model, id = server->plan->id](std::optional<StoredDamage> damage) {
      damage ? model.atlas.damaged_at(id, *std::move(damage), Offset{0}, cluster.now()) : model.atlas.damaged(id);
    });
  }
  if (fault.damage.empty() || !cluster.plan.is_cluster()) return model.atlas.damaged(server->plan->id);
  for (const StoredDamage& damage : fault.damage) {
    model.atlas.damaged_at(server->plan->id, damage, committed_end(cluster, damage.log), cluster.now());
  }
}

// Whether the fault may make a flush later than a flush policy by time promises.
bool delays_flushes(FaultKind kind, bool on_kafka_server) {
  return has_trait(kind, FaultTrait::slows_disk) || (on_kafka_server && has_trait(kind, FaultTrait::slows_process));
}

// A placeholder stands for outside clients that have yet to connect. Only faults on links and requests apply to it.
std::vector<NodeIndex> without_placeholders(const Cluster& cluster, std::vector<NodeIndex> nodes) {
  for (const auto& client : cluster.outside_clients) {
    if (client->finished) std::erase(nodes, client->node);
  }
  return nodes;
}

// Each node with probability 1/2, and at least one.
std::vector<NodeIndex> random_subset(const std::vector<NodeIndex>& nodes, Random& random) {
  std::vector<NodeIndex> subset;
  for (const NodeIndex node : nodes) {
    if (random.chance(1, 2)) subset.push_back(node);
  }
  if (subset.empty() && !nodes.empty()) subset.push_back(nodes[random.below(nodes.size())]);
  return subset;
}

// Such a client checks the cluster's metadata against each response, so it must get only the broker's own.
bool runs_admin_workload(const Cluster& cluster, NodeIndex node) {
  return std::ranges::any_of(cluster.clients, [&](const auto& client) {
    return client->node == node && cluster.plan.workloads[client->workload].kind == WorkloadKind::admin;
  });
}

// Whether the node has no process now, but will get one again.
bool is_between_processes(Cluster& cluster, NodeIndex node) {
  if (cluster.target.has_process(node) || cluster.target.incarnation(node) == 0) return false;
  if (const ClientNode* client = cluster.client_at(node)) return client->keep_down;
  const ServerNode* server = cluster.server_at(node);
  return server == nullptr || !server->absent;
}

// Such a fault has an effect only if it defers the node's start.
AppliedFault extend_downtime(Cluster& cluster, const FaultSpec& spec, NodeIndex node, Duration lasts) {
  return {.lasts = lasts,
          .id = cluster.target.record_fault(fault_info(spec.kind).name, cluster.node_names[node]),
          .description = fmt::format("{} is down already, and stays down for {}", cluster.node_names[node], show(lasts))};
}

std::string downtime_text(FaultKind kind, const std::string& node, Duration lasts) {
  switch (kind) {
    case FaultKind::power_cut: return fmt::format("{} powered off for {}", node, show(lasts));
    case FaultKind::wipe: return fmt::format("{} powered off for {}, with its disks wiped", node, show(lasts));
    case FaultKind::restart: return fmt::format("{} stopped, restarted after {}", node, show(lasts));
    default: return fmt::format("{} killed, down for {}", node, show(lasts));
  }
}

}  // namespace

std::vector<std::pair<NodeIndex, NodeIndex>> links_between(const std::vector<NodeIndex>& from,
                                                           const std::vector<NodeIndex>& to) {
  const auto at_this_end = [&](NodeIndex one) { return std::ranges::find(from, one) != from.end(); };
  const bool inside = std::ranges::all_of(to, at_this_end);
  std::vector<std::pair<NodeIndex, NodeIndex>> links;
  for (const NodeIndex one : from) {
    for (const NodeIndex other : to) {
      if (one == other || (!inside && at_this_end(other))) continue;
      if (std::ranges::find(links, std::pair{other, one}) == links.end()) links.emplace_back(one, other);
    }
  }
  return links;
}

FaultScheduler::Injected FaultScheduler::inject(const FaultSpec& spec, Random& random) {
  Injected injected;
  if (spec.loses_region) {
    cluster_.region_lost_at = cluster_.now();
    cluster_.stays_off = true;
  }
  if (spec.kind == FaultKind::reconnect_storm) {
    storm(spec, random, injected);
    return injected;
  }
  if (is_request_fault(spec.kind)) {
    const std::vector<NodeIndex> servers = select(*spec.to, random, &Firing::to);
    owner_of(servers.empty() ? 0 : servers.front()).inject_on_requests(spec, servers, random, injected);
    return injected;
  }
  if (spec.kind == FaultKind::http_error) {
    if (programs_ != nullptr) add_injected(programs_->inject_on_stubs(spec, random), injected);
    return injected;
  }
  if (is_store_fault(spec.kind)) {
    std::vector<NodeIndex> brokers = spec.node ? select(*spec.node, random, &Firing::node) : std::vector<NodeIndex>{};
    std::erase_if(brokers, [this](NodeIndex node) {
      const ServerNode* server = owner_of(node).cluster_.server_at(node);
      return server == nullptr || !server->plan->is_broker;
    });
    if (auto fault = injector_->inject_on_store(spec, brokers, random)) add_injected(*std::move(fault), injected);
    return injected;
  }
  if (!spec.from) {
    std::vector<NodeIndex> nodes = without_placeholders(cluster_, select(*spec.node, random, &Firing::node));
    if (spec.kind == FaultKind::swizzle) nodes = random_subset(nodes, random);
    for (const NodeIndex node : nodes) owner_of(node).inject_on_node(spec, node, random, injected);
    return injected;
  }
  const std::vector<NodeIndex> from = select(*spec.from, random, &Firing::from);
  for (const auto& [one, other] : links_between(from, select(*spec.to, random, &Firing::to))) {
    add_injected(injector_->inject_on_link(spec, one, other, random), injected);
  }
  return injected;
}

void FaultScheduler::inject_on_requests(const FaultSpec& spec, std::vector<NodeIndex> servers, Random& random, Injected& into) {
  RequestScope scope;
  scope.servers = std::move(servers);
  const std::vector<NodeIndex> clients = select(*spec.from, random, &Firing::from);
  // These also match the outside clients that connect later.
  const bool all_clients = spec.from->kind == Selector::Kind::all_clients;
  const bool by_prefix =
      cluster_.plan.outside_clients && spec.from->kind == Selector::Kind::workload_clients && spec.from->topic.ends_with('*');
  if (scope.servers.empty() || (clients.empty() && !all_clients)) return;
  scope.has_client = [this, clients, all_clients, by_prefix, &spec](NodeIndex node) {
    if (spec.kind == FaultKind::request_error && runs_admin_workload(cluster_, node)) return false;
    // The checks of simulated clients do not expect its effects.
    const auto is_this = [node](const auto& client) { return client->node == node; };
    if (spec.kind == FaultKind::kafka_error && std::ranges::any_of(cluster_.clients, is_this)) return false;
    if (by_prefix) return matches_wildcards(fmt::format("client({})", spec.from->topic), cluster_.node_names[node]);
    if (!all_clients) return std::ranges::count(clients, node) > 0;
    if (programs_ != nullptr) return cluster_.client_at(node) != nullptr;  // not the nodes of feeds and commands
    return node != cluster_.control && cluster_.server_at(node) == nullptr && cluster_.ensemble_at(node) == nullptr &&
           cluster_.has_node(node);
  };
  const bool is_hold = spec.kind == FaultKind::message_hold;
  scope.from = by_prefix                             ? spec.from->to_string()
               : !all_clients && clients.size() == 1 ? first_->firing_.from.front()
               : spec.from->is_client()              ? "clients"
                                                     : "nodes";
  scope.to = scope.servers.size() == 1 ? first_->firing_.to.front() : is_hold ? "servers" : "brokers";
  scope.on_effect = [this, is_hold, name = spec.name, shown = std::size_t{0}](NodeIndex client, NodeIndex server,
                                                                              std::optional<protocol::ErrorCode> error,
                                                                              const std::string& effect) mutable {
    if (error) model_.quiet.error_injected(client, *error);
    if (is_hold) first_->follow(name, /*end=*/shown > 0);
    if (shown++ >= Timeline::recent_kept) return;
    cluster_.timeline.add(cluster_.now(), EntryKind::event, fmt::format("{} ({})", effect, name), cluster_.node_names[server])
        .code = EntryCode::request_affected;
  };
  if (auto fault = injector_->inject_on_requests(spec, scope, random)) add_injected(*std::move(fault), into);
}

void FaultScheduler::add_injected(AppliedFault fault, Injected& into) {
  if (fault.busy_until) {
    fault.undo = [this, undo = std::move(fault.undo), busy_until = fault.busy_until] {
      undo();
      if (const Instant until = busy_until(); until > cluster_.now()) {
        reached<"regression: a disk's queue outlasts its fault">();
        model_.atlas.slowed(cluster_.now(), until);
      }
    };
  }
  if (fault.undo) {
    // It runs once: when the fault's time is over, or when it is healed earlier.
    fault.cancel = [undo = std::make_shared<std::function<void()>>(std::exchange(fault.undo, nullptr))] {
      if (*undo) std::exchange(*undo, nullptr)();
    };
    later(fault.lasts, fault.cancel);
  }
  into.push_back(std::move(fault));
}

void FaultScheduler::inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into) {
  if (programs_ != nullptr && programs_->has_program(node) && !has_trait(spec.kind, FaultTrait::on_connections)) {
    if (auto fault = programs_->inject(spec, node, random)) add_injected(*std::move(fault), into);
    return;
  }
  const bool servers_only = fault_info(spec.kind).parameters.front().kind == ParameterKind::broker;
  if (servers_only && cluster_.client_at(node) != nullptr) return;  // a rack may contain clients
  const ServerNode* const server = cluster_.server_at(node);
  if (server != nullptr && server->lost && !is_voter_change(spec.kind)) return;
  if (spec.spare_last_copy && holds_last_copy(cluster_, model_, node, fault_info(spec.kind).harm)) {
    cluster_.timeline.add(cluster_.now(), EntryKind::fault,
                          fmt::format("{} is skipped because it has the last intact copy", cluster_.node_names[node]));
    return;
  }
  switch (spec.kind) {
    case FaultKind::crash:
    case FaultKind::kill_client:
    case FaultKind::power_cut:
    case FaultKind::restart:
    case FaultKind::wipe: return go_down(spec, node, random, into);
    case FaultKind::lose_broker: return lose_server(spec, node, random, into);
    case FaultKind::pause:
    case FaultKind::zombie_producer: model_.quiet.fault_target(spec.kind, node); return pause_node(spec, node, random, into);
    case FaultKind::add_voter:
    case FaultKind::remove_voter:
    case FaultKind::replace_voter: return change_voters(spec, node, random, into);
    default: return degrade_node(spec, node, random, into);
  }
}

// Process, clock and disk faults. The atlas learns which guarantees they waive.
void FaultScheduler::degrade_node(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into) {
  ServerNode* server = cluster_.server_at(node);
  if (has_trait(spec.kind, FaultTrait::on_disk)) {
    if (cluster_.client_at(node) != nullptr) return;
    cluster_.settle_clients();
  }
  std::optional<AppliedFault> fault = injector_->inject_on_node(spec, node, random);
  if (!fault) return;
  if (fault_info(spec.kind).harm == Harm::stored) note_stored_damage(cluster_, model_, server, *fault);
  if (fault_info(spec.kind).harm == Harm::stored && cluster_.ensemble_at(node) != nullptr)
    cluster_.on_ensemble_damage(node, /*is_corrupt=*/true);
  model_.quiet.fault_target(spec.kind, node);
  if (delays_flushes(spec.kind, server != nullptr)) model_.atlas.slowed(cluster_.now(), cluster_.now() + fault->lasts);
  const bool fails_syncs = has_trait(spec.kind, FaultTrait::fails_syncs);
  if (fails_syncs && server != nullptr) model_.atlas.sync_failed(server->plan->id);
  if (fault->fails_syncs && server != nullptr) server->sync_faults.push_back(fault->id);
  add_injected(std::move(*fault), into);
}

void FaultScheduler::go_down(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into) {
  const Duration lasts = spec.loses_region ? cluster_.begun + cluster_.scenario.run.duration - cluster_.now()
                                           : spec.value("for").draw_duration(random);
  const bool was_down = !cluster_.target.has_process(node);
  // A node without power has no unsynced data left to lose.
  const bool is_off_already = spec.kind == FaultKind::power_cut && cluster_.target.state(node) == ProcessState::powered_off;
  const Harm harm = is_off_already ? Harm::none : fault_info(spec.kind).harm;
  ServerNode* server = cluster_.server_at(node);
  if (was_down && !is_between_processes(cluster_, node)) return;
  cluster_.settle_clients();
  if (spec.kind != FaultKind::crash && cluster_.client_at(node) == nullptr && cluster_.on_pod_deletion)
    cluster_.on_pod_deletion(node);
  if (harm == Harm::stored && (server == nullptr || server->plan->is_controller)) model_.quiet.metadata_wiped();
  std::optional<FaultId> power_cut;
  if (server != nullptr) {
    server->wanted = false;
    server->serving = false;
    if (spec.kind != FaultKind::restart && (!was_down || harm != Harm::none))
      model_.atlas.flushes_stopped(server->plan->id, cluster_.now());
    model_.atlas.struck(harm, server->plan->id, cluster_.now(), [&] {
      if (spec.kind != FaultKind::power_cut) return Survivors{};
      const PowerCutSurvey survey{cluster_, model_, *server};
      power_cut = injector_->kill(spec, node, random);
      return survey.survivors();
    });
  }
  if (EnsembleNode* one = cluster_.ensemble_at(node)) {
    one->wanted = false;
    if (harm == Harm::stored) cluster_.on_ensemble_damage(node, /*is_corrupt=*/false);
    if (harm == Harm::stored) model_.atlas.znodes_lost();
  }
  if (ClientNode* client = cluster_.client_at(node)) {
    if (client->finished) return;
    client->keep_down = true;
  }
  AppliedFault fault{.lasts = lasts, .description = downtime_text(spec.kind, cluster_.node_names[node], lasts)};
  if (was_down && harm == Harm::none) {
    fault = extend_downtime(cluster_, spec, node, lasts);
  } else if (spec.kind == FaultKind::restart) {
    fault.id = cluster_.record_effective_fault("restart", cluster_.node_names[node]);
    cluster_.target.request_stop(node);
  } else {
    fault.id = power_cut ? *power_cut : injector_->kill(spec, node, random);
  }
  fault.undo = keep_down(node, fault.id);
  add_injected(std::move(fault), into);
}

// The machine only loses power. No process reads its disks again, but the invariants still see what it had stored.
void FaultScheduler::lose_server(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into) {
  ServerNode* const server = cluster_.server_at(node);
  if (server == nullptr || server->absent) return;
  cluster_.settle_clients();
  // A server that was lost earlier may have known more than all the remaining ones.
  const auto& earlier = cluster_.image_at_loss;
  if (auto image = cluster_.newest_image();
      image != nullptr && (earlier == nullptr || cluster_.znodes_decide || image->end_offset >= earlier->end_offset))
    cluster_.image_at_loss = std::move(image);
  server->lost = server->absent = true;
  server->wanted = server->serving = server->dir_failed = false;
  model_.atlas.server_lost(server->plan->id, cluster_.now());
  FaultId fault = injector_->kill(spec, node, random);
  if (fault == 0) fault = cluster_.target.record_fault("lose_broker", server->name);  // it had no power
  cluster_.target.fault_statistics().hit(fault, cluster_.now());
  into.push_back({.id = fault, .description = server->name + " is lost for good, with its disks"});
}

std::function<void()> FaultScheduler::keep_down(NodeIndex node, FaultId fault) {
  return [this, node, release = cluster_.start_holds.hold(node, fault)] {
    release();
    // A stop that is still under way ends in the supervisor's hands.
    if (ServerNode* one = cluster_.server_at(node)) one->wanted = true;
    if (EnsembleNode* one = cluster_.ensemble_at(node)) one->wanted = true;
    start_again(cluster_, node);
  };
}

// A pause outlasts the process that it freezes: the next one starts only after it.
void FaultScheduler::pause_node(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into) {
  std::optional<AppliedFault> fault;
  if (is_between_processes(cluster_, node)) {
    fault = extend_downtime(cluster_, spec, node, spec.value("for").draw_duration(random));
  } else {
    fault = injector_->inject_on_node(spec, node, random);
    if (!fault) return;
    if (cluster_.server_at(node) != nullptr) model_.atlas.slowed(cluster_.now(), cluster_.now() + fault->lasts);
  }
  fault->undo = [resume = std::move(fault->undo), release = cluster_.start_holds.hold(node, fault->id)] {
    if (resume) resume();
    release();
  };
  add_injected(*std::move(fault), into);
}

void FaultScheduler::storm(const FaultSpec& spec, Random& random, Injected& into) {
  const std::vector<NodeIndex> struck = without_placeholders(cluster_, select(*spec.node, random, &Firing::node));
  const auto rounds = static_cast<std::int64_t>(sample_count(spec, "rounds", random));
  if (struck.empty()) return;
  const FaultId fault =
      cluster_.target.record_fault("reconnect-storm", struck.size() == 1 ? cluster_.node_names[struck.front()] : "clients");
  const auto cancelled = std::make_shared<bool>(false);
  const auto reset_all = [this, struck, fault, cancelled] {
    if (*cancelled) return;
    for (const NodeIndex client : struck) {
      for (const ServerNode& server : owner_of(client).cluster_.servers)
        injector_->reset_connections(client, server.node, fault);
      for (const EnsembleNode& server : owner_of(client).cluster_.ensemble)
        injector_->reset_connections(client, server.node, fault);
    }
  };
  reset_all();
  constexpr Duration pause = std::chrono::milliseconds{100};
  into.push_back({pause * (rounds - 1), fault, fmt::format("{} clients reconnect at once, {} times", struck.size(), rounds)});
  into.back().cancel = [cancelled] { *cancelled = true; };
  for (std::int64_t round = 1; round < rounds; ++round) later(pause * round, reset_all);
}

}  // namespace squall::scenarios
