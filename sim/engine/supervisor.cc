#include "sim/engine/supervisor.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "core/base/assert.h"
#include "sim/engine/engine_checks.h"
#include "sim/scenario/plan/ensemble_config.h"
#include "sim/scenario/plan/server_config.h"
#include "sim/targets/fault_injector.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

constexpr Duration restart_delay = std::chrono::milliseconds{500};

}  // namespace

NodeIndex Supervisor::add_node(const NodeSpec& spec) {
  const NodeIndex node = cluster_.target.add_node(spec);
  SQUALL_ASSERT(node == cluster_.node_names.size(), "a target numbers its nodes in the order in which they are added");
  cluster_.node_names.push_back(spec.name);
  return node;
}

std::expected<void, LanguageError> Supervisor::build_cluster(std::optional<NodeIndex> control) {
  const Plan& plan = cluster_.plan;
  const auto configs = configure_servers(cluster_.scenario, plan);
  if (!configs) return std::unexpected(configs.error());
  cluster_.first_node = static_cast<NodeIndex>(cluster_.node_names.size());
  cluster_.servers.reserve(plan.servers.size());
  for (const ServerPlan& server : plan.servers) {
    const NodeIndex node = add_node({.role = NodeRole::server, .name = server.name, .server = &server});
    cluster_.servers.push_back({.node = node,
                                .name = server.name,
                                .plan = &server,
                                .config = std::make_shared<const broker::BrokerConfig>((*configs)[node - cluster_.first_node]),
                                .mode = modes_of(plan, server).front(),
                                .absent = server.added || (plan.migration && server.is_controller)});
    if (!cluster_.servers.back().absent) start_server(cluster_, cluster_.servers.back());
  }
  model_.atlas.look_through(cluster_.view());
  add_clients();
  cluster_.control = control ? *control : add_node({.name = "control"});
  auto added = add_ensemble();
  if (!plan.outside_clients) cluster_.end_node = static_cast<NodeIndex>(cluster_.node_names.size());
  return added;
}

void Supervisor::add_clients() {
  for (const WorkloadPlan& workload : cluster_.plan.workloads) {
    for (std::size_t number = 0; number < workload.clients; ++number) {
      auto client = std::make_unique<ClientNode>();
      client->name = fmt::format("client-{}", workload.first_client + number);
      // A client that moves keeps its name, which is also its transactional id and its group instance id.
      client->node = add_node({.name = (cluster_.is_standby ? "moved-" : "") + client->name});
      client->finished = cluster_.is_standby;
      client->workload = workload.index;
      client->number = number;
      cluster_.clients.push_back(std::move(client));
    }
  }
}

std::expected<void, LanguageError> Supervisor::add_ensemble() {
  for (std::int64_t id = 1; id <= cluster_.plan.ensemble; ++id) {
    if (const auto config = ensemble_config(cluster_.scenario, cluster_.plan, id); !config)
      return std::unexpected(config.error());
    const std::string name = fmt::format("zookeeper-{}", id);
    const NodeIndex node = add_node({.role = NodeRole::zookeeper, .name = name, .zookeeper_id = id});
    cluster_.ensemble.push_back({.node = node, .name = name});
    cluster_.target.start_server(node);
  }
  return {};
}

// A failed sync marks its pages clean, so the page cache may have dropped them by the time that log recovery reads them. That
// is the next start, or a later one if the directory failed again.
void Supervisor::permit_loss_by_failed_syncs(ServerNode& server) {
  std::uint64_t failed = 0;
  for (const FaultId fault : server.sync_faults) failed += cluster_.target.fault_statistics().entries()[fault - 1].effects;
  const bool failed_since_last_start = std::exchange(server.failed_syncs, failed) < failed;
  if (!failed_since_last_start && !(failed > 0 && server.dir_failed)) return;
  // A server program reads the lost bytes until its next power cut.
  if (cluster_.target.server_programs() != nullptr) return model_.atlas.recovers_from_lost_writes(server.plan->id);
  cluster_.settle_clients();
  model_.atlas.struck(Harm::unsynced, server.plan->id, cluster_.now());
}

void Supervisor::check_exit(NodeIndex node, bool exited) const {
  const Check check{checks_, nothing_leaks_check};
  const std::string& name = cluster_.node_names[node];
  const ServerNode* server = cluster_.server_at(node);
  const Subject subject = server != nullptr ? Subject{.server = server->plan->id} : Subject{.node = name};
  if (!exited) return check.fail("no_exit", subject, name + " did not exit after a stop request");
  if (cluster_.inspector != nullptr) check_leftovers(check, subject, name, cluster_.inspector->leftovers(node));
}

void check_leftovers(const Check& check, const Subject& subject, std::string_view node, const Leftovers& left) {
  check.expect(left.fibers + left.connections + left.listeners + left.files + left.locks == 0, "leak", subject,
               "{} exited and leaked {} fibers, {} connections, {} listeners, {} files and {} locks{}{}", node, left.fibers,
               left.connections, left.listeners, left.files, left.locks,
               left.fiber_names.empty() ? "" : "; the fibers: ", fmt::to_string(fmt::join(left.fiber_names, ", ")));
}

ServerLaunch Supervisor::launching(NodeIndex node) {
  ServerNode& server = *cluster_.server_at(node);
  if (exited_.erase(node) > 0) check_exit(node, true);
  permit_loss_by_failed_syncs(server);
  model_.atlas.launched(server.plan->id);
  server.runs_in = server.mode;
  server.dir_failed = server.has_stopped_part = false;
  server.certificate_expires.reset();  // it would refuse to start with an expired one
  return {server.config, cluster_.cluster_id, server.repairs_metadata};
}

void Supervisor::started_serving(NodeIndex node) {
  cluster_.server_at(node)->serving = true;
  cluster_.server_at(node)->repairs_metadata = false;
  if (!cluster_.server_at(node)->dir_failed) model_.atlas.flushes_resumed(cluster_.server_at(node)->plan->id);
  model_.atlas.recovered(cluster_.server_at(node)->plan->id, cluster_.now());
}

void Supervisor::start_failed(NodeIndex node, const std::string& reason, bool corrupt_metadata) {
  bool awaits_format = false;  // a pod formats its empty disks by itself, so its user sees no error
  if (ServerNode* server = cluster_.server_at(node)) {
    const NodeId id = server->plan->id;
    awaits_format =
        cluster_.scenario.kubernetes && corrupt_metadata && model_.atlas.wipes(id) > 0 && !model_.atlas.had_metadata_damage(id);
    server->dir_failed = true;
    server->metadata_damaged = corrupt_metadata;
    Check{checks_, metadata_loads_check}.expect(
        !corrupt_metadata || may_have_corrupt_metadata(*server), "corrupt", {.server = server->plan->id},
        "{} reports corrupt metadata at its start, but no fault has damaged it: {}", server->name, reason);
  }
  if (!awaits_format) cluster_.record.add_exit(node, cluster_.now(), reason, /*is_at_start=*/true);
  cluster_.timeline.add(cluster_.now(), EntryKind::event, "failed to start: " + reason, cluster_.node_names[node]).code =
      EntryCode::start_failed;
}

void Supervisor::fatal_error(NodeIndex node, const std::string& reason) {
  if (const ServerNode* server = cluster_.server_at(node)) model_.atlas.flushes_stopped(server->plan->id, cluster_.now());
  cluster_.record.add_exit(node, cluster_.now(), reason, /*is_at_start=*/false);
  cluster_.timeline.add(cluster_.now(), EntryKind::event, "fatal error: " + reason, cluster_.node_names[node]).code =
      EntryCode::fatal_error;
}

void Supervisor::exited(NodeIndex node) {
  exited_.insert(node);
  cluster_.target.after(restart_delay, [this, node, incarnation = cluster_.target.incarnation(node)] {
    // A pause or delayed fibers can keep a process alive after its main function has returned.
    if (cluster_.target.has_process(node) && cluster_.target.incarnation(node) == incarnation) return exited(node);
    restart_if_wanted(node);
  });
}

void Supervisor::restart_if_wanted(NodeIndex node) {
  if (cluster_.target.state(node) != ProcessState::stopped || cluster_.stays_off) return;
  ServerNode* server = cluster_.server_at(node);
  const bool wanted = server == nullptr ? cluster_.ensemble_at(node)->wanted : server->wanted && !server->absent;
  if (!wanted || cluster_.start_holds.defer(node, [this, node] { restart_if_wanted(node); })) return;
  if (server != nullptr) remove_corrupt_metadata(*server);
  cluster_.target.restart(node);
}

// It may have copied the log of a damaged controller.
bool Supervisor::may_have_corrupt_metadata(const ServerNode& server) const {
  const Atlas& atlas = model_.atlas;
  return atlas.wipes(server.plan->id) > 0 || atlas.damaged_servers().contains(server.plan->id) ||
         atlas.controller_corrupted() || atlas.metadata_destroyed();
}

// A server does not start with a corrupt metadata log, so an operator repairs it or removes the log directories.
void Supervisor::remove_corrupt_metadata(ServerNode& server) {
  if (!std::exchange(server.metadata_damaged, false)) return;
  // A reformatted voter of a static quorum could elect a leader that lacks committed records. The repair is tried first.
  const auto can_repair = [&] {
    return server.plan->is_controller && !cluster_.plan.dynamic_voters && !cluster_.plan.migration &&
           server.config->quorum_voters.size() >= 3 && !model_.atlas.metadata_destroyed();
  };
  server.repairs_metadata =
      can_repair() && model_.atlas.damaged_servers().contains(server.plan->id) && !server.repairs_metadata;
  if (server.repairs_metadata) {
    cluster_.timeline.add(cluster_.now(), EntryKind::event, "repair-metadata is run because the metadata log is corrupt",
                          server.name);
    return;
  }
  cluster_.settle_clients();
  cluster_.timeline.add(cluster_.now(), EntryKind::event,
                        "log directories removed because the metadata log is corrupt or missing", server.name);
  model_.atlas.struck(Harm::stored, server.plan->id, cluster_.now());
  server.repairs_metadata = can_repair();  // after the format
  FaultStatistics& statistics = cluster_.target.fault_statistics();
  const std::size_t injected = statistics.injected();
  cluster_.target.fault_injector()->replace_disks(server.node);
  statistics.name_after(injected, fault_info(FaultKind::wipe).name);
}

const std::vector<std::string>& log_directories_of(const ServerNode& server) { return server.config->log_dirs; }

void start_server(Cluster& cluster, ServerNode& server) {
  server.absent = false;
  cluster.target.start_server(server.node);
}

void start_again(Cluster& cluster, NodeIndex node) {
  if (cluster.target.has_process(node) || cluster.start_holds.defer(node, [&cluster, node] { start_again(cluster, node); }))
    return;
  if (cluster.stays_off && (cluster.server_at(node) != nullptr || cluster.ensemble_at(node) != nullptr)) return;
  if (ServerNode* server = cluster.server_at(node)) {
    if (server->absent) return;
    server->wanted = true;
  }
  if (EnsembleNode* server = cluster.ensemble_at(node)) server->wanted = true;
  if (ClientNode* client = cluster.client_at(node)) {
    if (cluster.plan.outside_clients && cluster.target.incarnation(node) == 0) return;  // it stands for clients yet to connect
    client->keep_down = false;
  }
  cluster.target.restart(node);
}

}  // namespace squall::scenarios
