#include "sim/serve/outside_nodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/text.h"

namespace squall::scenarios {

OutsideNodes::OutsideNodes(Cluster& run) : run_{run} { run.select_outside = std::bind_front(&OutsideNodes::select, this); }

ClientNode& OutsideNodes::add_node(std::string name) {
  auto client = std::make_unique<ClientNode>();
  client->node = run_.target.add_node({.name = name});
  client->name = name;
  run_.node_names.push_back(std::move(name));
  return *run_.outside_clients.emplace_back(std::move(client));
}

ClientNode& OutsideNodes::node_of(const std::string& id) {
  if (const auto known = by_id_.find(id); known != by_id_.end()) return *known->second;
  ClientNode& client = add_node(fmt::format("client({})", id));
  by_id_.emplace(id, &client);
  // The main fiber only keeps the process alive. The gateway runs each connection in fibers of its own.
  const auto idle = [](runtime::World& world) {
    while (true) world.park();
  };
  run_.target.start_client(client.node, "outside", idle, nullptr);
  for (const auto& [prefix, pattern] : placeholders_) {
    if (id.starts_with(prefix)) inherit_faults(pattern->node, client.node);
  }
  return client;
}

ClientNode& OutsideNodes::placeholder(const std::string& prefix) {
  ClientNode*& client = placeholders_[prefix];
  if (client == nullptr) {
    client = &add_node(fmt::format("clients({}*)", prefix));
    client->finished = true;  // it is never started
  }
  return *client;
}

NodeIndex OutsideNodes::connect(std::string_view client_id) {
  const std::string id = printable(client_id);
  ClientNode& client = node_of(by_id_.size() < nodes_max || by_id_.contains(id) ? id : "others");
  client.incarnations = 1;
  return client.node;
}

std::vector<std::string> OutsideNodes::never_connected() const {
  std::vector<std::string> ids;
  for (const auto& [id, client] : by_id_) {
    if (client->incarnations == 0) ids.push_back(id);
  }
  return ids;
}

void OutsideNodes::select(const Selector& selector, Random& random, std::vector<std::size_t>& nodes) {
  using enum Selector::Kind;
  if (selector.kind == all_clients || selector.kind == all_nodes) {
    for (const auto& [id, client] : by_id_) {
      if (client->incarnations == 0) nodes.push_back(client->node);  // the others are selected already
    }
    nodes.push_back(placeholder("").node);
  }
  if (selector.kind != workload_client && selector.kind != workload_clients) return;
  if (std::ranges::count(run_.scenario.workloads, selector.topic, &WorkloadSpec::name) > 0) return;
  std::string text = printable(selector.topic);
  if (!text.ends_with('*')) return nodes.push_back(node_of(text).node);
  text.pop_back();
  for (const auto& [id, client] : by_id_) {
    if (id.starts_with(text) && (selector.kind == workload_clients || client->incarnations > 0)) nodes.push_back(client->node);
  }
  if (selector.kind == workload_clients) {
    nodes.push_back(placeholder(text).node);
  } else if (nodes.size() > 1) {
    nodes = {nodes[random.below(nodes.size())]};
  }
}

void OutsideNodes::injected(const FaultSpec& spec, NodeIndex from, NodeIndex to, const Random& random, AppliedFault& fault) {
  const auto is_involved = [&](const auto& entry) { return entry.second->node == from || entry.second->node == to; };
  if (fault.lasts == Duration{} || std::ranges::none_of(placeholders_, is_involved)) return;
  std::erase_if(inheritable_, [this](const auto& one) { return one->until <= run_.now(); });
  const auto kept = std::make_shared<InheritableFault>(
      InheritableFault{.spec = spec, .from = from, .to = to, .random = random, .until = run_.now() + fault.lasts});
  inheritable_.push_back(kept);
  std::function<void()>& end = fault.undo ? fault.undo : fault.cancel;
  if (!end) return;
  kept->undo.push_back(std::move(end));
  end = [kept] {
    kept->until = {};
    for (const auto& undo : kept->undo) undo();
  };
}

void OutsideNodes::inherit_faults(NodeIndex placeholder, NodeIndex node) {
  // A copy, because a fault between two placeholders is inherited as another inheritable fault.
  for (const auto& fault : std::vector{inheritable_}) {
    if (fault->until <= run_.now() || (fault->from != placeholder && fault->to != placeholder)) continue;
    if (fault->from == node || fault->to == node) continue;
    FaultSpec spec = fault->spec;
    for (auto& [name, value] : spec.values) {
      if (name == "for") value = Value::fixed((fault->until - run_.now()).count(), Unit::duration);
    }
    Random random = fault->random;
    FaultStatistics& statistics = run_.target.fault_statistics();
    const std::size_t before = statistics.injected();
    AppliedFault copy = run_.target.fault_injector()->inject_on_link(spec, fault->from == placeholder ? node : fault->from,
                                                                     fault->to == placeholder ? node : fault->to, random);
    statistics.name_after(before, fault_info(spec.kind).name);
    run_.timeline.add_fault(run_.now(), spec.name, copy.description, copy.lasts, copy.id);
    if (copy.undo || copy.cancel) fault->undo.push_back(copy.undo ? copy.undo : copy.cancel);
  }
}

}  // namespace squall::scenarios
