#include "harness/engine/context.h"

#include <algorithm>
#include <utility>

#include "harness/engine/credentials.h"
#include "harness/scenario/plan/node_config.h"
#include "harness/scenario/plan/security.h"
#include "harness/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

AvailabilityBounds availability_bounds(const ExpectSpec& expect) {
  const auto bound = [](const std::optional<Value>& value) {
    return value ? std::optional<Duration>{Duration{value->least()}} : std::nullopt;
  };
  return {bound(expect.available_after_heal), bound(expect.produce_latency_max), bound(expect.unavailable_max),
          bound(expect.controller_failover)};
}

}  // namespace

RunContext::RunContext(Target& the_target, const Scenario& the_scenario, std::uint64_t the_seed, bool keep_all_events)
    : target{the_target},
      scenario{the_scenario},
      plan{make_plan(the_scenario, the_seed)},
      seed{the_seed},
      checks{availability_bounds(the_scenario.expect)},
      timeline{keep_all_events},
      atlas{plan, checks},
      inspector{the_target.inspector()} {}

ClientNode* RunContext::client_at(NodeIndex node) {
  const bool is_client = node >= servers.size() && node - servers.size() < clients.size();
  if (is_client) return clients[node - servers.size()].get();
  const auto outside = std::ranges::find(outside_clients, node, [](const auto& client) { return client->node; });
  return outside == outside_clients.end() ? nullptr : outside->get();
}

EnsembleNode* RunContext::ensemble_at(NodeIndex node) {
  const auto found = std::ranges::find(ensemble, node, &EnsembleNode::node);
  return found == ensemble.end() ? nullptr : &*found;
}

const ServerInspector* RunContext::inspect(const ServerNode& server) const {
  return inspector == nullptr ? nullptr : inspector->server(server.node);
}

const ZooKeeperInspector* RunContext::inspect(const EnsembleNode& server) const {
  return inspector == nullptr ? nullptr : inspector->zookeeper_server(server.node);
}

FaultId RunContext::record_effective_fault(std::string_view kind, std::string subject) {
  const FaultId fault = target.record_fault(kind, std::move(subject));
  target.fault_statistics().hit(fault, now());
  return fault;
}

runtime::Endpoint RunContext::controller_endpoint(const ServerPlan& controller) {
  return {.host = controller.name, .port = controller_port};
}

client::ClusterOptions RunContext::cluster_options(std::string client_id, Duration request_timeout,
                                                   const ClientNode* client) const {
  client::ClusterOptions options;
  // If the first brokers may all be removed, clients must know their replacements.
  const bool replaces = std::ranges::count(plan.faults, FaultKind::remove_broker, &FaultSpec::kind) > 0;
  for (const ServerNode& server : servers) {
    if (server.is_current_broker() || (replaces && server.plan->added)) {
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
    options.connection.security = client_security(world, *plan.security, user, first_password_of(user));
  }
  return options;
}

std::vector<runtime::Endpoint> RunContext::ensemble_endpoints() const {
  std::vector<runtime::Endpoint> endpoints;
  for (const EnsembleNode& server : ensemble) endpoints.push_back(target.endpoint(server.node, ListenerKind::client));
  return endpoints;
}

}  // namespace squall::scenarios
