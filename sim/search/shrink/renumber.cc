#include "sim/search/shrink/renumber.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>

namespace squall::scenarios {
namespace {

void visit_node_name(std::string& name, Selector::Kind kind, const std::function<void(std::int32_t&)>& visit) {
  std::optional<Selector> node = selector_of_node(name);
  if (!node || node->kind != kind) return;
  visit(node->number);
  name = node->to_string();
  std::ranges::replace(name, '.', '-');
}

// Lets `visit` change every number by which `fault` refers to a node of this kind.
void visit_node_numbers(FaultSpec& fault, Selector::Kind kind, const std::function<void(std::int32_t&)>& visit) {
  for (std::optional<Selector>* selector : {&fault.node, &fault.from, &fault.to}) {
    if (*selector && (*selector)->kind == kind && !(*selector)->in_destination) visit((*selector)->number);
  }
  for (auto& [field, text] : fault.where) {
    if (field == "node") visit_node_name(text, kind, visit);
  }
  if (kind != Selector::Kind::broker) return;
  for (std::int32_t& replica : fault.step.replicas) visit(replica);
  if (fault.step.broker > 0) visit(fault.step.broker);
}

}  // namespace

std::optional<Selector> selector_of_node(std::string_view name) {
  std::string text{name};
  std::ranges::replace(text, '-', '.');
  const auto selector = Selector::parse(text);
  return selector && selector->number > 0 ? std::optional{*selector} : std::nullopt;
}

void renumber_servers(Scenario& scenario, Selector::Kind kind, std::int64_t before, std::int64_t after) {
  if (after <= 0 || after >= before) return;
  std::set<std::int32_t> named;
  for (FaultSpec& fault : scenario.faults) visit_node_numbers(fault, kind, [&](std::int32_t& number) { named.insert(number); });
  std::vector<ProgramChoice>& programs = scenario.cluster.programs;
  for (ProgramChoice& one : programs) visit_node_name(one.nodes, kind, [&](std::int32_t& number) { named.insert(number); });
  std::map<std::int32_t, std::int32_t> renumbered;
  auto spare = static_cast<std::int32_t>(after);
  for (const std::int32_t number : named) {
    while (named.contains(spare)) --spare;
    if (number <= after) {
      renumbered[number] = number;
    } else if (number > before) {  // an operator step adds it
      renumbered[number] = number - static_cast<std::int32_t>(before - after);
    } else {
      renumbered[number] = spare > 0 ? spare-- : (number - 1) % static_cast<std::int32_t>(after) + 1;
    }
  }
  for (ProgramChoice& one : programs)
    visit_node_name(one.nodes, kind, [&](std::int32_t& number) { number = renumbered.at(number); });
  for (FaultSpec& fault : scenario.faults) {
    visit_node_numbers(fault, kind, [&](std::int32_t& number) { number = renumbered.at(number); });
    std::set<std::int32_t> replicas;
    std::erase_if(fault.step.replicas, [&](std::int32_t replica) { return !replicas.insert(replica).second; });
  }
}

void set_client_count(Scenario& scenario, std::size_t workload, std::int64_t count) {
  std::int64_t earlier = 0;
  for (std::size_t index = 0; index < workload; ++index) earlier += scenario.workloads[index].clients.least();
  const std::int64_t last = earlier + scenario.workloads[workload].clients.least();
  const std::int64_t last_kept = earlier + count;
  std::vector<FaultSpec> kept;
  for (FaultSpec& fault : scenario.faults) {
    bool has_target = true;
    visit_node_numbers(fault, Selector::Kind::client, [&](std::int32_t& number) {
      if (number <= last_kept) return;
      has_target = has_target && (count > 0 || number > last);
      number = static_cast<std::int32_t>(last_kept + std::max<std::int64_t>(0, number - last));
    });
    if (has_target) kept.push_back(std::move(fault));
  }
  scenario.faults = std::move(kept);
  if (count > 0) {
    scenario.workloads[workload].clients = Value::fixed(count, Unit::count);
  } else {
    scenario.workloads.erase(scenario.workloads.begin() + static_cast<std::ptrdiff_t>(workload));
  }
}

void set_partition_count(Scenario& scenario, std::size_t topic, std::int64_t count) {
  const std::string& name = scenario.topics[topic].name;
  const std::string prefix = name + "-";
  scenario.topics[topic].partitions = Value::fixed(count, Unit::count);
  const auto kept = static_cast<std::int32_t>(count);
  for (FaultSpec& fault : scenario.faults) {
    for (std::optional<Selector>* selector : {&fault.node, &fault.from, &fault.to}) {
      if (*selector && (*selector)->topic == name) (*selector)->partition %= kept;
    }
    for (PartitionChoice& choice : fault.step.partitions) {
      if (choice.topic == name && choice.index) *choice.index %= kept;
    }
    for (auto& [field, text] : fault.where) {
      if (field != "partition" || !text.starts_with(prefix)) continue;
      if (const auto index = parse_quantity(text.substr(prefix.size()), Unit::count))
        text = fmt::format("{}{}", prefix, *index % count);
    }
  }
  for (WorkloadSpec& workload : scenario.workloads) {
    if (workload.topic == name) std::erase_if(workload.partition_work, [&](const auto& work) { return work.first >= kept; });
  }
}

}  // namespace squall::scenarios
