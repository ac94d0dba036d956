#include "sim/targets/launch/layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "sim/scenario/plan/ensemble_config.h"
#include "sim/scenario/plan/node_config.h"

namespace squall::scenarios {
namespace {

void replace_planned_address(std::string& text, const runtime::Endpoint& planned, const runtime::Endpoint& real) {
  const std::string from = runtime::to_string(planned);
  const std::string to = runtime::to_string(real);
  for (std::size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
}

// A path cannot leave `root`, whatever the scenario says.
std::string paths_below(const std::string& root, const std::string& paths) {
  std::string moved;
  std::istringstream list{paths};
  for (std::string path; std::getline(list >> std::ws, path, ',');) {
    if (!moved.empty()) moved += ',';
    moved += root + (std::filesystem::path{"/"} / path).lexically_normal().string();
  }
  return moved;
}

}  // namespace

ClusterLayout ClusterLayout::of(const Plan& plan, const std::string& directory) {
  ClusterLayout layout;
  for (const ServerPlan& server : plan.servers) {
    NodeLayout& node = layout.nodes.emplace_back();
    node.name = server.name;
    node.server = &server;
  }
  for (std::int64_t id = 1; id <= plan.ensemble; ++id) {
    NodeLayout& node = layout.nodes.emplace_back();
    node.name = fmt::format("zookeeper-{}", id);
    node.zookeeper_id = id;
  }
  for (NodeLayout& node : layout.nodes) node.directory = directory + "/" + node.name;
  layout.store_directory = directory + "/store";
  return layout;
}

const NodeLayout* ClusterLayout::find(std::string_view name) const {
  const auto found = std::ranges::find(nodes, name, &NodeLayout::name);
  return found == nodes.end() ? nullptr : &*found;
}

runtime::Endpoint ClusterLayout::resolve(const runtime::Endpoint& endpoint) const {
  const NodeLayout* node = find(endpoint.host);
  if (node == nullptr) return endpoint;
  return node->endpoint(endpoint.port == controller_port ? ListenerKind::controller : ListenerKind::client);
}

NodeProperties ClusterLayout::localize(NodeProperties properties, const NodeLayout& node) const {
  properties.erase("squall.metrics.port");  // the servers cannot share one
  if (node.metrics_port != 0) {
    properties["squall.metrics.host"] = node.host;
    properties["squall.metrics.port"] = std::to_string(node.metrics_port);
  }
  for (auto& [key, value] : properties) {
    if (key == "log.dirs" || key == "log.dir" || key == "metadata.log.dir") {
      value = paths_below(node.data_directory(), value);
      continue;
    }
    for (const NodeLayout& other : nodes) {
      for (const std::uint16_t port : {broker_port, controller_port, zookeeper_port}) {
        const runtime::Endpoint planned{.host = other.name, .port = port};
        replace_planned_address(value, planned, resolve(planned));
      }
    }
  }
  return properties;
}

}  // namespace squall::scenarios
