#include "sim/targets/hosted/hosted_target.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/engine/credentials.h"
#include "sim/scenario/plan/ensemble_config.h"
#include "sim/scenario/plan/node_config.h"
#include "sim/scenario/plan/security.h"
#include "sim/scenario/plan/zookeeper_mode.h"
#include "sim/targets/hosted/server_tls.h"
#include "sim/targets/sim/replica_files.h"

namespace squall::scenarios {

// The run's control client polls the servers, because no fault selects it.
HostedTarget::HostedTarget(const RunOptions& options, const ProgramSet& programs, std::function<void()> on_abort)
    : SimulatorTarget{options},
      programs_{programs},
      on_abort_{std::move(on_abort)},
      polled_{[this]() -> runtime::World& { return simulation().find_node("control")->world(); }} {}

std::expected<void, std::string> HostedTarget::open(std::vector<JavaProgram> java) {
  java_ = std::move(java);
  // Servers do not poll between pieces of work, so their busy-waits can end early.
  auto host = supervisor::make_virtual_host(*this, {.wall_start = simulation().options().wall_start,
                                                    .inherits_variables = false,
                                                    .mounts = java_mounts(java_),
                                                    .busy_limits = {.polls = 1'000, .calls = 50'000, .waits = 10'000}});
  if (!host) return std::unexpected(std::move(host.error()));
  host_ = *std::move(host);
  return {};
}

void HostedTarget::attach(TargetSetup setup) {
  constexpr std::uint16_t zookeeper_quorum_port = 2888;
  constexpr std::uint16_t zookeeper_election_port = 3888;
  harness_ = std::make_unique<TargetSetup>(setup);
  SimulatorTarget::attach(std::move(setup));
  layout_ = ClusterLayout::of(harness_->plan, host_->run_directory());
  layout_.release_version = programs_.release_version();
  for (const auto& [feature, level] : harness_->scenario.cluster.features) layout_.features[feature] = level.to_string();
  polled_.set_zookeeper_decides(in_zookeeper_mode(harness_->plan));
  for (NodeLayout& node : layout_.nodes) {
    node.host = node.name;
    node.client_port = node.server != nullptr ? broker_port : zookeeper_port;
    node.quorum_port = node.server != nullptr ? controller_port : zookeeper_quorum_port;
    node.election_port = zookeeper_election_port;
  }
  if (const std::optional<SecuritySpec>& security = harness_->plan.security) {
    if (security->uses_tls()) tls_ = std::make_shared<ServerTls>(*harness_, *host_);
    polled_.log_in_with([&spec = *security](runtime::World& world) {
      return client_security(world, spec, super_user, first_password_of(spec, super_user));
    });
  }
  simulation().network().on_name_change(std::bind_front(&HostedTarget::copy_name, this));
  const InboundLayers inbound{harness_->plan, request_faults(), tls_.get()};
  cluster_ = std::make_unique<HostedCluster>(HostedCluster{*harness_, *host_, layout_, java_, polled_, *observer_, inbound,
                                                           log_levels_, std::bind_front(&HostedTarget::abort, this)});
}

void HostedTarget::shut_down() {
  SimulatorTarget::shut_down();
  polled_.stop();
  servers_.clear();
}

NodeIndex HostedTarget::add_node(const NodeSpec& spec) {
  const NodeIndex node = SimulatorTarget::add_node(spec);
  host_->add_host_name(spec.name, hosted_ip(simulation().node(node)));
  if (spec.role == NodeRole::client) return node;
  simulation().network().bypass_names(node);  // the program looks them up itself
  if (harness_->scenario.kubernetes) copy_name(simulation().node(node));
  const NodeLayout& layout = *layout_.find(spec.name);
  servers_.try_emplace(node, *cluster_, simulation().node(node), layout, programs_.first_launcher_of(layout));
  return node;
}

void HostedTarget::copy_name(const sim::Node& machine) {
  host_->set_dns_record(machine.name(), simulation().network().addresses().look_up(machine.index()).transform(sim::ip_of));
}

void HostedTarget::start_server(NodeIndex node) {
  simulation().node(node).start("server", [&server = servers_.at(node)](runtime::World& /*world*/) { server.run_process(); });
}

void HostedTarget::replace(NodeIndex server, const std::string& program) {
  servers_.at(server).replace_program(programs_.launcher_of(program));
}

std::vector<StoredBatch> HostedTarget::batches_on_disk(NodeIndex server, const std::string& path) {
  return scenarios::stored_batches(simulation().node(server), path);
}

std::optional<Offset> HostedTarget::first_unsynced_offset(NodeIndex server, const std::string& path) {
  return scenarios::first_unsynced_offset(simulation().node(server), path);
}

void HostedTarget::abort(std::string why) {
  if (failure_.empty()) failure_ = std::move(why);
  stop();
  on_abort_();
}

std::vector<std::string> HostedTarget::dump_threads() {
  std::vector<std::string> names;
  for (auto& [node, server] : servers_) {
    if (server.request_thread_dump()) names.push_back(server.layout().name);
  }
  if (!names.empty()) static_cast<void>(simulation().run_until(now() + std::chrono::milliseconds{200}));
  return names;
}

void HostedTarget::await_restarts(Duration limit) {
  const auto starting = [this] {
    return std::ranges::find_if(servers_, [](const auto& one) { return one.second.is_starting(); });
  };
  const Instant deadline = now() + limit;
  static_cast<void>(run_until(deadline, [&] { return starting() == servers_.end(); }));
  if (now() < deadline || starting() == servers_.end()) return;
  const HostedServer& server = starting()->second;
  const std::string& why = server.start_failure();
  harness_->on_violation("recovers", fmt::format("{} has not become ready after the heal{}{}", server.layout().name,
                                                 why.empty() ? "" : ": it ", why));
}

}  // namespace squall::scenarios
