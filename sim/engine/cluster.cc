#include "sim/engine/cluster.h"

#include <algorithm>
#include <utility>

#include "sim/engine/credentials.h"
#include "sim/scenario/plan/node_config.h"
#include "sim/scenario/plan/security.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {

Cluster::Cluster(Target& the_target, const Scenario& the_scenario, Plan the_plan, RunState& state)
    : target{the_target},
      scenario{the_scenario},
      plan{std::move(the_plan)},
      seed{state.seed},
      timeline{state.timeline},
      record{state.record},
      node_names{state.node_names},
      inspector{the_target.inspector()} {}

ClientNode* Cluster::client_at(NodeIndex node) {
  const std::size_t first = first_node + servers.size();
  if (node >= first && node - first < clients.size()) return clients[node - first].get();
  const auto outside = std::ranges::find(outside_clients, node, [](const auto& client) { return client->node; });
  return outside == outside_clients.end() ? nullptr : outside->get();
}

EnsembleNode* Cluster::ensemble_at(NodeIndex node) {
  const auto found = std::ranges::find(ensemble, node, &EnsembleNode::node);
  return found == ensemble.end() ? nullptr : &*found;
}

// In ZooKeeper mode a new partition is invisible until it has a leader, so a broker's removal can miss its replica.
std::set<NodeId> Cluster::departed_brokers() const {
  std::set<NodeId> departed;
  for (const ServerNode& server : servers) {
    if (server.lost || (znodes_decide && server.absent && server.leaving)) departed.insert(server.plan->id);
  }
  return departed;
}

const ServerInspector* Cluster::inspect(const ServerNode& server) const {
  return inspector == nullptr ? nullptr : inspector->server(server.node);
}

const ZooKeeperInspector* Cluster::inspect(const EnsembleNode& server) const {
  return inspector == nullptr ? nullptr : inspector->zookeeper_server(server.node);
}

FaultId Cluster::record_effective_fault(std::string_view kind, std::string subject) {
  const FaultId fault = target.record_fault(kind, std::move(subject));
  target.fault_statistics().hit(fault, now());
  return fault;
}

void Cluster::record_client_fault(const ClientNode& client, const std::string& key, std::string text, bool is_crash) {
  timeline.add(now(), EntryKind::fault, std::move(text), client.name).fault_name = key;
  record.faults.push_back({.kind = FaultKind::kill_client, .name = key, .begin = now(), .end = now(), .is_of_workload = true});
  if (is_crash) record.faults.back().nodes = {client.node};
}

runtime::Endpoint Cluster::controller_endpoint(const ServerPlan& controller) {
  return {.host = controller.name, .port = controller_port};
}

client::ClusterOptions Cluster::cluster_options(std::string client_id, Duration request_timeout,
                                                const ClientNode* client) const {
  client::ClusterOptions options;
  // If the first brokers may all be removed, clients must know their replacements.
  const bool replaces = std::ranges::count(plan.faults, FaultKind::remove_broker, &FaultSpec::kind) > 0;
  // A workload's configuration still names a lost broker.
  const bool lists_lost = client != nullptr || std::ranges::none_of(servers, &ServerNode::is_current_broker);
  for (const ServerNode& server : servers) {
    if (server.is_current_broker() || (lists_lost && server.lost && server.plan->is_broker) ||
        (replaces && server.plan->added)) {
      options.bootstrap.push_back(target.endpoint(server.node, ListenerKind::client));
    }
  }
  options.connection.client_id = std::move(client_id);
  options.connection.request_timeout = request_timeout;
  options.connection.setup_timeout = std::min<Duration>(request_timeout, std::chrono::seconds{10});
  if (plan.security) {
    std::string_view user = super_user;
    if (client != nullptr && !plan.workloads[client->workload].user.empty()) user = plan.workloads[client->workload].user;
    runtime::World& world = target.world(client != nullptr ? client->node : control);
    options.connection.security = client_security(world, *plan.security, user, first_password_of(*plan.security, user));
  }
  return options;
}

std::vector<runtime::Endpoint> Cluster::ensemble_endpoints() const {
  std::vector<runtime::Endpoint> endpoints;
  for (const EnsembleNode& server : ensemble) endpoints.push_back(target.endpoint(server.node, ListenerKind::client));
  return endpoints;
}

bool Cluster::extend_for_overload() {
  constexpr Duration aftermath = std::chrono::seconds{30};
  constexpr Duration extension_max = std::chrono::hours{2};
  // Small writes with a sync each can overload a slow disk too. So can a server in a loop, which therefore gets one extension.
  const bool may_be_overloaded =
      saturated_at >= now() - aftermath || (sending && !load_shed_at && busy_at >= now() - std::chrono::seconds{1});
  if (!may_be_overloaded || now() > load_shed_at.value_or(now()) + extension_max) return false;
  if (!load_shed_at && sending) timeline.add(now(), EntryKind::phase, "the cluster is overloaded, so the producers stop early");
  load_shed_at = load_shed_at.value_or(now());
  return true;
}

}  // namespace squall::scenarios
