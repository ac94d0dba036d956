#include "harness/features/link/destination_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "harness/engine/supervisor.h"
#include "harness/scenario/plan/server_config.h"
#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {
namespace {

// The node ids are the same as the source's, as they often are in production.
Plan destination_plan(const Plan& source) {
  const DestinationSpec& spec = source.link->destination;
  Plan plan;
  for (std::int32_t number = 1; number <= spec.brokers; ++number) {
    plan.servers.push_back({.id = NodeId{number},
                            .name = fmt::format("destination-{}", number),
                            .is_controller = spec.controllers == 0 && number <= spec.controller_count()});
  }
  for (std::int32_t number = 1; number <= spec.controllers; ++number) {
    plan.servers.push_back({.id = NodeId{first_controller_id + number - 1},
                            .name = fmt::format("destination-controller-{}", number),
                            .is_broker = false});
  }
  plan.initial_voters = spec.controller_count();
  plan.config = source.config;
  plan.broker_config = source.broker_config;
  plan.controller_config = source.controller_config;
  for (const auto& setting : spec.config) {
    for (DrawnConfig* config : {&plan.config, &plan.broker_config, &plan.controller_config}) {
      std::erase_if(*config, [&](const auto& other) { return other.first == setting.first; });
    }
    plan.config.emplace_back(setting.first, setting.second.to_string());
  }
  plan.transaction_version = source.transaction_version.value_or(2);
  plan.disk_size = source.disk_size;
  plan.clock_skew = source.clock_skew;
  plan.workloads = source.workloads;
  return plan;
}

// The source has accepted its own settings, so the error is in those that differ.
LanguageError in_destination_config(LanguageError error, const LinkSpec& link) {
  const std::string text = error.key + error.message;
  error.place = link.place;
  error.key = "destination.config";
  for (const auto& [key, place] : link.destination.config_places) {
    if (!text.contains(key)) continue;
    error.place = place;
    error.key = "destination.config." + key;
  }
  return error;
}

}  // namespace

DestinationCluster::DestinationCluster(Cluster& run, Supervisor& supervisor)
    : run_{run},
      supervisor_{supervisor},
      plan_{destination_plan(run.plan)},
      setup_{.scenario = run.scenario, .plan = plan_, .processes = *this, .on_event = nullptr, .on_branch = nullptr},
      view_{[this] {
        std::vector<const NodeInsight*> live;
        for (const ServerNode& server : run_.destination.servers) {
          if (const ServerInspector* process = process_of(server)) live.push_back(process);
        }
        return live;
      }} {
  run.destination.plan = &plan_;
  run.destination.view = &view_;
}

std::expected<void, LanguageError> DestinationCluster::start() {
  DestinationNodes& nodes = run_.destination;
  nodes.first = static_cast<NodeIndex>(run_.node_names.size());
  nodes.servers.reserve(plan_.servers.size());
  std::vector<NodeIndex> far;
  for (const ServerPlan& server : plan_.servers) {
    auto config = configure_server(run_.scenario, plan_, server, MetadataMode::quorum);
    if (!config) return std::unexpected(in_destination_config(std::move(config.error()), *run_.plan.link));
    far.push_back(
        run_.target.add_node({.role = NodeRole::server, .name = server.name, .server = &server, .destination = &setup_}));
    run_.node_names.push_back(server.name);
    nodes.servers.push_back({.node = far.back(),
                             .name = server.name,
                             .plan = &server,
                             .config = std::make_shared<const broker::BrokerConfig>(std::move(*config))});
  }
  std::vector<NodeIndex> near;
  for (const ServerNode& server : run_.servers) near.push_back(server.node);
  const WanSpec& wan = run_.plan.link->wan;
  run_.target.add_wan(near, far, Duration{wan.latency.least()}, static_cast<std::uint64_t>(wan.bandwidth.least()));
  for (const NodeIndex node : far) run_.target.start_server(node);
  return {};
}

NodeIndex DestinationCluster::add_client(const std::string& name) {
  run_.node_names.push_back(name);
  return run_.target.add_node({.name = name});
}

void DestinationCluster::stop(bool brokers) {
  for (ServerNode& server : run_.destination.servers) {
    if (server.plan->is_broker != brokers) continue;
    server.wanted = false;
    run_.target.request_stop(server.node);
  }
}

client::ClusterOptions DestinationCluster::client_options(std::string client_id) const {
  client::ClusterOptions options;
  for (const ServerNode& server : run_.destination.servers) {
    if (server.plan->is_broker) options.bootstrap.push_back(run_.target.endpoint(server.node, ListenerKind::client));
  }
  options.connection.client_id = std::move(client_id);
  options.connection.request_timeout = options.connection.setup_timeout = std::chrono::seconds{5};
  return options;
}

const ServerInspector* DestinationCluster::process_of(const ServerNode& server) const {
  return run_.target.has_process(server.node) ? run_.inspect(server) : nullptr;
}

std::shared_ptr<const raft::MetadataImage> DestinationCluster::image() const {
  std::shared_ptr<const raft::MetadataImage> newest;
  for (const ServerNode& server : run_.destination.servers) {
    const ServerInspector* const process = process_of(server);
    const auto image = process == nullptr ? nullptr : process->image();
    if (image != nullptr && (newest == nullptr || image->end_offset > newest->end_offset)) newest = image;
  }
  return newest;
}

std::vector<DestinationCluster::Replica> DestinationCluster::replicas() const {
  std::vector<Replica> list;
  for (const ServerNode& server : run_.destination.servers) {
    const ServerInspector* const process = process_of(server);
    if (process == nullptr || !server.serving) continue;
    for (ReplicaStatus& status : process->replicas()) list.push_back({&server, std::move(status)});
  }
  return list;
}

const ServerNode* DestinationCluster::missing_server() const {
  const std::vector<ServerNode>& servers = run_.destination.servers;
  const auto found = std::ranges::find(servers, false, &ServerNode::serving);
  return found == servers.end() ? nullptr : &*found;
}

ServerLaunch DestinationCluster::launching(NodeIndex node) {
  const ServerNode& server = server_at(node);
  if (exited_.erase(node) > 0 && run_.inspector != nullptr) {
    supervisor_.check_exit(node, true);
  }
  return {.config = server.config, .cluster_id = Uuid{0x53'5155'414c, 0x44}.to_string()};
}

void DestinationCluster::start_failed(NodeIndex node, const std::string& reason, bool /*corrupt_metadata*/) {
  run_.timeline.add(run_.now(), EntryKind::event, "failed to start: " + reason, run_.node_names[node]);
}

void DestinationCluster::fatal_error(NodeIndex node, const std::string& reason) {
  run_.timeline.add(run_.now(), EntryKind::event, "fatal error: " + reason, run_.node_names[node]);
}

void DestinationCluster::exited(NodeIndex node) {
  exited_.insert(node);
  run_.target.after(std::chrono::milliseconds{500}, [this, node, incarnation = run_.target.incarnation(node)] {
    // A pause or delayed fibers can keep a process alive after its main function has returned.
    if (run_.target.has_process(node) && run_.target.incarnation(node) == incarnation) return exited(node);
    if (server_at(node).wanted) start_again(run_, node);
  });
}

}  // namespace squall::scenarios
