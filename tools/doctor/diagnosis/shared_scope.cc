#include "tools/doctor/diagnosis/shared_scope.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "tools/doctor/diagnosis/explanation.h"

namespace squall::doctor {
namespace {

Settings properties_of_node(const NodeInfo& node) {
  Settings properties = node.placement;
  if (!node.rack.empty()) properties["rack"] = node.rack;
  if (!node.address.empty()) properties.try_emplace("host", node.address.substr(0, node.address.rfind(':')));
  return properties;
}

// Returns the properties that all affected nodes have, where known, and that are rare among the other nodes of their roles.
Settings shared_properties(const ClusterView& view, const std::set<NodeId>& affected) {
  std::map<std::string, std::vector<std::string>> values;
  std::set<bool> roles;
  for (const NodeView& node : view.nodes) {
    if (!affected.contains(node.id)) continue;
    roles.insert(node.info->is_broker);
    for (const auto& [name, value] : properties_of_node(*node.info)) values[name].push_back(value);
  }
  Settings shared;
  for (const auto& [name, seen] : values) {
    if (seen.size() < 2 || std::ranges::count(seen, seen.front()) != std::ssize(seen)) continue;
    std::size_t alike = 0;
    std::size_t different = 0;
    for (const NodeView& node : view.nodes) {
      if (affected.contains(node.id) || !roles.contains(node.info->is_broker)) continue;
      ++(properties_of_node(*node.info)[name] == seen.front() ? alike : different);
    }
    if (alike < seen.size() && alike < different) shared[name] = seen.front();
  }
  return shared;
}

void describe_shared_scope(const ClusterView& view, const std::set<NodeId>& affected, Finding& finding) {
  std::vector<std::string> names;
  std::size_t brokers = 0;
  for (const NodeView& node : view.nodes) {
    if (!affected.contains(node.id)) continue;
    brokers += node.info->is_broker ? 1U : 0U;
    names.push_back(node.name());
  }
  std::vector<std::string> texts;
  for (const auto& [name, value] : shared_properties(view, affected)) {
    finding.scope.shared.push_back(fmt::format("{}:{}", name, value));
    texts.push_back(fmt::format("{} {}", name, value));
  }
  if (!texts.empty()) {
    finding.summary += fmt::format(" The affected nodes share {}: {}.", fmt::join(texts, " and "), fmt::join(names, ", "));
    finding.remedy.insert(0, "Check first what these nodes have in common. ");
  } else if (brokers > 1 && brokers == view.broker_count()) {
    finding.scope.shared.emplace_back("role:broker");
    finding.summary += " All brokers are affected.";
  } else {
    return;
  }
  finding.scope.nodes.assign(affected.begin(), affected.end());
}

}  // namespace

void add_shared_scopes(const ClusterView& view, std::vector<Suspect>& suspects) {
  std::vector<std::set<NodeId>> affected;
  for (const Suspect& one : suspects) {
    std::set<NodeId>& nodes = affected.emplace_back();
    for (const Suspect& other : suspects) {
      const bool are_nodes = one.finding.subject.starts_with("broker:") && other.finding.subject.starts_with("broker:");
      const bool is_same_fault = are_nodes && other.cause == one.cause && other.is_risk == one.is_risk &&
                                 began_together(view.time, one.finding, other.finding);
      if (is_same_fault || &other == &one) nodes.insert(other.finding.scope.nodes.begin(), other.finding.scope.nodes.end());
    }
  }
  for (std::size_t i = 0; i < suspects.size(); ++i) {
    if (affected[i].size() > 1) describe_shared_scope(view, affected[i], suspects[i].finding);
  }
}

}  // namespace squall::doctor
