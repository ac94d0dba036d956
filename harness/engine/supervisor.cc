#include "harness/engine/supervisor.h"

#include <fmt/format.h>

#include <utility>

#include "base/assert.h"
#include "harness/runner/node_checks.h"
#include "harness/scenario/plan/ensemble_config.h"
#include "harness/scenario/plan/server_config.h"
#include "harness/targets/fault_injector.h"
#include "harness/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

constexpr Duration restart_delay = std::chrono::milliseconds{500};

}  // namespace

NodeIndex Supervisor::add_node(const NodeSpec& spec) {
  const NodeIndex node = run_.target.add_node(spec);
  SQUALL_ASSERT(node == run_.node_names.size(), "a target numbers its nodes in the order in which they are added");
  run_.node_names.push_back(spec.name);
  return node;
}

std::expected<void, LanguageError> Supervisor::build_cluster() {
  const Plan& plan = run_.plan;
  const auto configs = configure_servers(run_.scenario, plan);
  if (!configs) return std::unexpected(configs.error());
  run_.servers.reserve(plan.servers.size());
  for (const ServerPlan& server : plan.servers) {
    const NodeIndex node = add_node({.role = NodeRole::server, .name = server.name, .server = &server});
    run_.servers.push_back({.node = node,
                            .name = server.name,
                            .plan = &server,
                            .config = std::make_shared<const broker::BrokerConfig>((*configs)[node]),
                            .mode = modes_of(plan, server).front(),
                            .absent = server.added || (plan.migration && server.is_controller)});
    if (!run_.servers.back().absent) start_server(run_, run_.servers.back());
  }
  run_.atlas.look_through(run_.view());
  add_clients();
  run_.control = add_node({.name = "control"});
  return add_ensemble();
}

void Supervisor::add_clients() {
  for (const WorkloadPlan& workload : run_.plan.workloads) {
    for (std::size_t number = 0; number < workload.clients; ++number) {
      auto client = std::make_unique<ClientNode>();
      client->name = fmt::format("client-{}", run_.clients.size() + 1);
      client->node = add_node({.name = client->name});
      client->workload = workload.index;
      client->number = number;
      run_.clients.push_back(std::move(client));
    }
  }
}

std::expected<void, LanguageError> Supervisor::add_ensemble() {
  for (std::int64_t id = 1; id <= run_.plan.ensemble; ++id) {
    if (const auto config = ensemble_config(run_.scenario, run_.plan, id); !config) return std::unexpected(config.error());
    const std::string name = fmt::format("zookeeper-{}", id);
    const NodeIndex node = add_node({.role = NodeRole::zookeeper, .name = name, .zookeeper_id = id});
    run_.ensemble.push_back({.node = node, .name = name});
    run_.target.start_server(node);
  }
  return {};
}

// A failed sync marks its pages clean, so the page cache may have dropped them by the time that log recovery reads them. That
// is the next start, or a later one if the directory failed again.
void Supervisor::permit_loss_by_failed_syncs(ServerNode& server) {
  std::uint64_t failed = 0;
  for (const FaultId fault : server.sync_faults) failed += run_.target.fault_statistics().entries()[fault - 1].effects;
  const bool failed_since_last_start = std::exchange(server.failed_syncs, failed) < failed;
  if (!failed_since_last_start && !(failed > 0 && server.dir_failed)) return;
  run_.settle_clients();
  run_.atlas.struck(Harm::unsynced, server.plan->id, run_.now());
}

void Supervisor::check_last_exit(const ServerNode& server) {
  if (exited_.erase(server.node) == 0 || run_.inspector == nullptr) return;
  run_.checks.nodes().leaks->stopped(server.name, run_.inspector->leftovers(server.node), run_.now());
}

ServerLaunch Supervisor::launching(NodeIndex node) {
  ServerNode& server = run_.servers[node];
  check_last_exit(server);
  permit_loss_by_failed_syncs(server);
  run_.atlas.launched(server.plan->id);
  if (run_.atlas.had_metadata_damage(server.plan->id)) run_.checks.nodes().never_truncated->forget(server.name);
  server.runs_in = server.mode;
  server.dir_failed = false;
  server.certificate_expires.reset();  // it would refuse to start with an expired one
  return {server.config, run_.cluster_id, server.repairs_metadata};
}

void Supervisor::started_serving(NodeIndex node) {
  run_.servers[node].serving = true;
  run_.servers[node].repairs_metadata = false;
  if (!run_.servers[node].dir_failed) run_.atlas.flushes_resumed(run_.servers[node].plan->id);
  run_.atlas.recovered(run_.servers[node].plan->id, run_.now());
}

void Supervisor::start_failed(NodeIndex node, const std::string& reason, bool corrupt_metadata) {
  if (ServerNode* server = run_.server_at(node)) {
    server->dir_failed = true;
    server->metadata_damaged = corrupt_metadata;
  }
  run_.timeline.add(run_.now(), EntryKind::event, "failed to start: " + reason, run_.node_names[node]);
}

void Supervisor::fatal_error(NodeIndex node, const std::string& reason) {
  if (const ServerNode* server = run_.server_at(node)) run_.atlas.flushes_stopped(server->plan->id, run_.now());
  run_.timeline.add(run_.now(), EntryKind::event, "fatal error: " + reason, run_.node_names[node]);
}

void Supervisor::exited(NodeIndex node) {
  exited_.insert(node);
  run_.target.after(restart_delay, [this, node, incarnation = run_.target.incarnation(node)] {
    // A pause or delayed fibers can keep a process alive after its main function has returned.
    if (run_.target.has_process(node) && run_.target.incarnation(node) == incarnation) return exited(node);
    restart_if_wanted(node);
  });
}

void Supervisor::restart_if_wanted(NodeIndex node) {
  if (run_.target.state(node) != ProcessState::stopped || run_.destination.source_stays_off) return;
  ServerNode* server = run_.server_at(node);
  const bool wanted = server == nullptr ? run_.ensemble_at(node)->wanted : server->wanted && !server->absent;
  if (!wanted || run_.start_holds.defer(node, [this, node] { restart_if_wanted(node); })) return;
  if (server != nullptr) remove_corrupt_metadata(*server);
  run_.target.restart(node);
}

// A server does not start with a corrupt metadata log. If a fault corrupted or wiped its disk, an operator would remove the log
// directories. Otherwise the corruption is the server's own bug, and it stays down.
void Supervisor::remove_corrupt_metadata(ServerNode& server) {
  const bool is_explained = run_.atlas.wipes(server.plan->id) > 0 || run_.atlas.damaged_servers().contains(server.plan->id) ||
                            run_.atlas.controller_corrupted() || run_.checks.metadata().destroyed();
  if (!std::exchange(server.metadata_damaged, false) || !is_explained) return;
  // A reformatted voter of a static quorum could elect a leader that lacks committed records. The repair is tried first.
  const auto can_repair = [&] {
    return server.plan->is_controller && !run_.plan.dynamic_voters && !run_.plan.migration &&
           server.config->quorum_voters.size() >= 3 && !run_.checks.metadata().destroyed();
  };
  server.repairs_metadata = can_repair() && run_.atlas.damaged_servers().contains(server.plan->id) && !server.repairs_metadata;
  if (server.repairs_metadata) {
    run_.timeline.add(run_.now(), EntryKind::event, "repair-metadata is run because the metadata log is corrupt", server.name);
    return;
  }
  run_.settle_clients();
  run_.timeline.add(run_.now(), EntryKind::event, "log directories removed because the metadata log is corrupt or missing",
                    server.name);
  run_.atlas.struck(Harm::stored, server.plan->id, run_.now());
  server.repairs_metadata = can_repair();  // after the format
  FaultStatistics& statistics = run_.target.fault_statistics();
  const std::size_t injected = statistics.injected();
  run_.target.fault_injector()->replace_disks(server.node);
  statistics.name_after(injected, fault_info(FaultKind::wipe).name);
}

const std::vector<std::string>& log_directories_of(const ServerNode& server) { return server.config->log_dirs; }

void start_server(RunContext& run, ServerNode& server) {
  server.absent = false;
  run.target.start_server(server.node);
}

void start_again(RunContext& run, NodeIndex node) {
  if (run.target.has_process(node) || run.start_holds.defer(node, [&run, node] { start_again(run, node); })) return;
  if (run.destination.source_stays_off && (run.server_at(node) != nullptr || run.ensemble_at(node) != nullptr)) return;
  if (ServerNode* server = run.destination.server_at(node)) server->wanted = true;
  if (ServerNode* server = run.server_at(node)) {
    if (server->absent) return;
    server->wanted = true;
  }
  if (EnsembleNode* server = run.ensemble_at(node)) server->wanted = true;
  if (ClientNode* client = run.client_at(node)) {
    if (run.plan.outside_clients && run.target.incarnation(node) == 0) return;  // it stands for clients yet to connect
    client->keep_down = false;
  }
  run.target.restart(node);
}

}  // namespace squall::scenarios
