#include "sim/search/shrink/edits.h"

#include <algorithm>
#include <array>
#include <ranges>

#include "sim/scenario/language/print.h"
#include "sim/scenario/language/program_keys.h"
#include "sim/search/shrink/renumber.h"

namespace squall::scenarios {
namespace {

constexpr std::int64_t millisecond = 1'000'000;

constexpr bool asks_more = true;
constexpr bool at_once = true;
constexpr bool one_by_one = false;

constexpr std::size_t exact_step_count = 2;
constexpr std::array steps{
    Step{"fewer expectations", drop_expectations, 20, 0.5, at_once, Disturbance::none},
    Step{"fixed fault times and targets", write_firings_down, 20, 0.3, at_once, Disturbance::none},
    Step{"fewer faults", drop_faults, 4, 2.5},
    Step{"fewer workloads", drop_workloads, 4, 1.3},
    Step{"fewer features", drop_tables, 5, 1, one_by_one, Disturbance::placement, asks_more},
    Step{"fewer repetitions", repeat_less, 3, 1, one_by_one},
    Step{"fewer topics", drop_topics, 3, 1, at_once, Disturbance::placement},
    Step{"fewer nodes", drop_nodes, 2.5, 1, one_by_one, Disturbance::placement, asks_more},
    Step{"fewer partitions", drop_partitions, 2, 1, one_by_one, Disturbance::placement, asks_more},
    Step{"fewer clients", drop_clients, 2, 1, one_by_one, Disturbance::timing, asks_more},
    Step{"fewer replicas", drop_replicas, 0.7, 1, one_by_one, Disturbance::placement, asks_more},
    Step{"fewer settings", drop_settings, 0.8, 3.5, at_once, Disturbance::timing, asks_more},
    Step{"less waiting", wait_less, 1.5, 1, at_once, Disturbance::timing, asks_more},
    Step{"a shorter run", end_sooner, 1, 1, one_by_one},
    Step{"fewer operations", drop_operations, 0.8, 1.5},
    Step{"fewer records", slow_down, 0.5, 1, at_once, Disturbance::timing, asks_more},
    Step{"shorter faults", halve_faults, 0.3, 2},
};

constexpr std::array tidying{
    Step{"fixed fault times and targets", write_firings_down, 100, 0.3, at_once, Disturbance::none},
    Step{"no fault names", drop_fault_names, 50},
    Step{"an end at the failure", end_at_failure, 20, 1, one_by_one, Disturbance::none},
    Step{"whole seconds", round_times<1'000 * millisecond>, 1, 2, at_once, Disturbance::timing, asks_more},
    Step{"tenths of seconds", round_times<100 * millisecond>, 0.5, 1},
    Step{"hundredths of seconds", round_times<10 * millisecond>, 0.2, 0.5},
    Step{"milliseconds", round_times<millisecond>, 0.2, 0.3},
};

void lower_min_isr(ConfigEntries& config, std::int64_t replication) {
  for (auto& [key, value] : config) {
    const bool counts_replicas = key == "min.insync.replicas" || key.ends_with("replication.factor");
    if (!counts_replicas || value.to_string().size() != 1) continue;
    if (value.to_string() > std::to_string(replication)) value = Value::word(std::to_string(replication));
  }
}

std::int64_t most_of(Selector::Kind kind, const ClusterSpec& cluster) {
  switch (kind) {
    case Selector::Kind::broker: return cluster.brokers;
    case Selector::Kind::controller:  // in ZooKeeper mode any broker may be it
      return cluster.ensemble > 0 && cluster.controllers == 0 ? cluster.brokers : cluster.controller_count();
    case Selector::Kind::zookeeper: return cluster.ensemble;
    default: return INT32_MAX;
  }
}

void fit_selector(std::optional<Selector>& selector, const ClusterSpec& cluster) {
  if (!selector) return;
  const bool only_one = cluster.brokers == 1 && !cluster.dedicated_controllers();
  if (only_one && selector->kind == Selector::Kind::broker) selector = Selector{};  // any broker, which needs not be written
  selector->number = static_cast<std::int32_t>(std::min<std::int64_t>(selector->number, most_of(selector->kind, cluster)));
}

// What an edit left that points nowhere, or that only a larger cluster allows.
void fit(Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  for (TopicSpec& topic : scenario.topics) {
    topic.replication = std::min(topic.replication, cluster.brokers);
    lower_min_isr(topic.config, topic.replication);
  }
  lower_min_isr(scenario.cluster.config, cluster.brokers);
  lower_min_isr(scenario.cluster.broker_config, cluster.brokers);
  const bool has_groups = std::ranges::any_of(scenario.workloads, [](const WorkloadSpec& one) { return !one.group.empty(); });
  if (!has_groups) scenario.expect.groups_settle_after_heal.reset();
  std::erase_if(scenario.cluster.programs, [&](const ProgramChoice& one) { return !has_servers_named(scenario, one.nodes); });
  ClusterSpec grown = cluster;
  grown.brokers += count_own_faults(scenario.faults, FaultKind::add_broker);
  for (WorkloadSpec& workload : scenario.workloads) {
    workload.rack = std::min(workload.rack, cluster.racks);
    std::erase_if(workload.rate_changes, [&](const RateChange& change) { return change.at >= scenario.run.duration; });
  }
  for (FaultSpec& fault : scenario.faults) {
    fault.step.rack = std::min(fault.step.rack, cluster.racks);
    fit_selector(fault.node, grown);
    fit_selector(fault.from, grown);
    fit_selector(fault.to, grown);
  }
}

const Firing* first_firing(const Scenario& scenario, const Failure& failure, const std::string& fault) {
  const auto found = std::ranges::find_if(failure.firings, [&](const Firing& firing) {
    return firing.fault < scenario.faults.size() && scenario.faults[firing.fault].name == fault;
  });
  return found == failure.firings.end() ? nullptr : &*found;
}

}  // namespace

std::span<const Step> exact_steps() { return std::span{steps}.first(exact_step_count); }
std::span<const Step> shrink_steps() { return steps; }
std::span<const Step> tidy_steps() { return tidying; }

bool may_miss_a_bound(const ExpectSpec& expect, std::string_view check) {
  const auto bounded = [](const EventExpectation& event) { return event.most != INT64_MAX; };
  if (std::ranges::count(impact_bound_keys, check, &ImpactBoundKey::name) > 0) return true;
  return expect.available_after_heal || expect.produce_latency_max || expect.unavailable_max || expect.controller_failover ||
         std::ranges::any_of(expect.events, bounded);
}

std::optional<Scenario> apply_edits(const Scenario& scenario, const Failure& failure, std::span<const Edit> edits) {
  Scenario edited = scenario;
  std::vector<KeyPath> removed;
  for (const Edit& edit : edits | std::views::reverse) edit.apply ? edit.apply(edited) : removed.push_back(edit.removes);
  const bool removes_table = std::ranges::any_of(removed, [](const KeyPath& path) { return path.size() == 1; });
  // Paths into an array are outdated once it has lost an element.
  const auto forget = [&](std::string_view array) {
    std::erase_if(removed, [&](const KeyPath& path) { return path.front().key == array; });
  };
  const std::string original = print_scenario(scenario);
  std::vector<std::string> pinned;
  while (true) {
    fit(edited);
    Table document = document_of(edited);
    for (const KeyPath& path : removed) document.erase_at(path);
    const std::string text = write_toml(document);
    if (text == original) return std::nullopt;
    auto parsed = parse_scenario(text, scenario.file, scenario.name);
    // Without a program, the trial would test the simulated broker.
    if (parsed && parsed->cluster.programs.empty() && !scenario.cluster.programs.empty()) return std::nullopt;
    if (parsed) parsed->directory = scenario.directory;
    if (parsed && removed.empty()) return std::move(*parsed);
    if (parsed) {  // once more, because a removal may change the defaults of other keys
      edited = std::move(*parsed);
      removed.clear();
      continue;
    }
    const KeyPath invalid = path_at(document, parsed.error().place);
    if (invalid.empty()) return std::nullopt;
    const auto& [table, index] = invalid.front();
    if (table == "fault") {
      FaultSpec& fault = edited.faults[index];
      const Firing* firing = first_firing(scenario, failure, fault.name);
      if (firing != nullptr && std::ranges::count(pinned, fault.name) == 0) {
        pinned.push_back(fault.name);
        pin_targets(fault, *firing);
      } else {
        edited.faults.erase(edited.faults.begin() + static_cast<std::ptrdiff_t>(index));
        forget(table);
      }
    } else if (!removed.empty() && !is_structural(invalid)) {
      removed.push_back(invalid);
    } else if (table == "workload" && removes_table) {
      set_client_count(edited, index, 0);
      forget(table);
    } else {
      return std::nullopt;
    }
  }
}

}  // namespace squall::scenarios
