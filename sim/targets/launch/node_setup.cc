#include "sim/targets/launch/node_setup.h"

#include <fmt/format.h>

#include <csignal>
#include <filesystem>
#include <system_error>

#include "broker/config/config.h"
#include "core/log/damage/accepted_losses.h"
#include "sim/scenario/plan/node_config.h"
#include "sim/scenario/plan/program_settings.h"
#include "sim/targets/launch/run_directory.h"

namespace squall::scenarios {
namespace {

// The plan's settings have the simulator's stores, which are not PEM.
void use_store_files(const NodeLayout& node, NodeProperties& properties) {
  for (const char* key : {"ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.truststore.certificates"})
    properties.erase(key);
  properties["ssl.keystore.location"] = node.key_store();
  properties["ssl.truststore.location"] = node.trust_store();
}

// A setting without the prefix wins.
void add_unmodelled_settings(const broker::ConfigValues& values, const Launcher& launcher, NodeProperties& properties) {
  for (const auto& [key, value] : values) {
    if (bypasses_broker_config(key)) properties.try_emplace(key, value);
  }
  for (const auto& [key, value] : values) {
    if (const auto setting = kafka_only_setting(key); setting && launcher.is_kafka_with(*setting))
      properties.try_emplace(std::string{*setting}, value);
  }
}

}  // namespace

NodeProperties NodeSetup::zookeeper_properties() const {
  // The defaults of the simulated servers.
  NodeProperties properties{{"tickTime", "2000"}, {"initLimit", "10"}, {"syncLimit", "5"}};
  for (const auto& [key, value] : setup_.plan.ensemble_config) properties[key] = value;
  properties["dataDir"] = layout_.data_directory() + "/zookeeper";
  properties["clientPort"] = std::to_string(layout_.client_port);
  properties["clientPortAddress"] = layout_.host;
  for (const NodeLayout& peer : cluster_.nodes) {
    if (peer.server != nullptr || setup_.plan.ensemble == 1) continue;
    properties[fmt::format("server.{}", peer.zookeeper_id)] =
        fmt::format("{}:{}:{}", peer.host, peer.quorum_port, peer.election_port);
  }
  return properties;
}

std::expected<LaunchSteps, std::string> NodeSetup::prepare(const Launcher& launcher) {
  std::error_code error;
  if (needs_empty_data_) std::filesystem::remove_all(root_ + layout_.data_directory(), error);
  if (!error) std::filesystem::create_directories(root_ + layout_.data_directory(), error);
  if (error) return std::unexpected(fmt::format("cannot create {}: {}", layout_.data_directory(), error.message()));
  NodeStart start{
      .plan = setup_.plan, .cluster = cluster_, .node = layout_, .properties = {}, .cluster_id = {}, .was_wiped = wiped_};
  LaunchSteps steps;
  if (layout_.server == nullptr) {
    start.properties = zookeeper_properties();
    steps = launcher.launch_zookeeper(start);
    steps.files.push_back({.path = "data/zookeeper/myid", .text = fmt::format("{}\n", layout_.zookeeper_id)});
  } else {
    const ServerLaunch launch = setup_.processes.launching(index_);
    start.properties = cluster_.localize(launch.config->given(), layout_);
    add_unmodelled_settings(node_values(setup_.plan, *layout_.server), launcher, start.properties);
    for (const auto& [key, value] : edited_) start.properties[key] = value;
    if (const auto& security = setup_.plan.security; security && security->uses_tls())
      use_store_files(layout_, start.properties);
    start.cluster_id = launch.cluster_id;
    start.needs_format = needs_empty_data_ && !launch.config->uses_znodes();
    start.repairs_metadata = launch.repairs_metadata && !ran_commands_;  // a second repair would discard the fetched log
    steps = launcher.launch_server(start);
  }
  for (const LaunchFile& file : steps.files) {
    if (auto written = write_node_file(root_ + layout_.directory + "/" + file.path, file.text); !written)
      return std::unexpected(written.error());
  }
  return steps;
}

bool is_crash_signal(int signal) {
  return signal == SIGABRT || signal == SIGSEGV || signal == SIGBUS || signal == SIGILL || signal == SIGFPE;
}

// As `squall-broker accept-loss --all` does. Without it, a partition that had no other in-sync replica would stay offline.
void NodeSetup::became_ready() const {
  if (!wiped_) return;
  std::error_code error;
  for (const auto& dir : std::filesystem::directory_iterator{root_ + layout_.data_directory(), error}) {
    std::filesystem::copy_file(dir.path() / log::damage_list_name, dir.path() / log::accepted_losses_name,
                               std::filesystem::copy_options::overwrite_existing, error);
  }
}

void watch_node(PolledView& view, NodeIndex index, const NodeLayout& layout, const Plan& plan) {
  if (layout.server == nullptr) return view.watch_zookeeper(index, layout.endpoint(ListenerKind::client));
  const auto endpoint_if = [&](bool listens, ListenerKind kind) {
    return listens ? std::optional{layout.endpoint(kind)} : std::nullopt;
  };
  view.watch_server(index, layout.server->id, endpoint_if(layout.server->is_broker, ListenerKind::client),
                    endpoint_if(layout.server->is_controller && plan.is_cluster(), ListenerKind::controller));
}

}  // namespace squall::scenarios
