#include "harness/shrink/edits.h"

#include <algorithm>
#include <array>
#include <set>

#include "harness/language/print.h"

namespace squall::scenarios {
namespace {

constexpr std::int64_t millisecond = 1'000'000;

constexpr bool asks_more = true;

constexpr std::array steps{
    Step{"fixed values in place of random ones", true, write_draws_down},
    Step{"a shorter run", false, end_sooner},
    Step{"fixed fault times and targets", true, write_firings_down},
    Step{"fewer faults", true, drop_faults},
    Step{"fewer workloads", true, drop_workloads},
    Step{"fewer topics", true, drop_topics},
    Step{"fewer expectations", true, drop_expectations},
    Step{"fewer nodes", false, drop_nodes, asks_more},
    Step{"fewer replicas", false, drop_replicas, asks_more},
    Step{"fewer settings", true, drop_settings, asks_more},
    Step{"fewer operations", true, drop_operations},
    Step{"fewer records", true, slow_down, asks_more},
    Step{"shorter faults", true, halve_faults},
    Step{"less waiting", true, wait_less, asks_more},
    Step{"whole seconds", true, round_times<1'000 * millisecond>, asks_more},
    Step{"tenths of seconds", true, round_times<100 * millisecond>},
    Step{"hundredths of seconds", true, round_times<10 * millisecond>},
    Step{"milliseconds", true, round_times<millisecond>},
};

// Whether the failure may be that a bound of the scenario was missed. After the step that drops expectations it is so: no other
// bound is left then.
bool may_miss_a_bound(const ExpectSpec& expect, std::string_view check) {
  const auto bounded = [](const EventExpectation& event) { return event.most != INT64_MAX; };
  if (std::ranges::count(impact_bound_keys, check, &ImpactBoundKey::name) > 0) return true;
  return expect.available_after_heal || expect.produce_latency_max || expect.unavailable_max || expect.controller_failover ||
         std::ranges::any_of(expect.events, bounded) || (expect.full_isr_after_heal && check == "recovers") ||
         (expect.groups_settle_after_heal && check == "groups_settle") ||
         (expect.migrated_after_heal && check == "migration_ends");
}

void lower_min_isr(ConfigEntries& config, std::int64_t replication) {
  for (auto& [key, value] : config) {
    if (key != "min.insync.replicas" || value.to_string().size() != 1) continue;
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
  ClusterSpec grown = cluster;
  grown.brokers += std::ranges::count(scenario.faults, FaultKind::add_broker, &FaultSpec::kind);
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

class Collector {
 public:
  explicit Collector(const Scenario& scenario) : file_{scenario.file}, name_{scenario.name}, seen_{print_scenario(scenario)} {}

  void add(Scenario edited) {
    fit(edited);
    const std::string text = print_scenario(edited);
    if (!seen_.insert(text).second) return;
    if (auto parsed = parse_scenario(text, file_, name_)) list.push_back(std::move(*parsed));
  }

  std::vector<Scenario> list;

 private:
  std::string file_;
  std::string name_;
  std::set<std::string> seen_;
};

}  // namespace

std::span<const Step> shrink_steps() { return steps; }

std::vector<Scenario> candidates(const Step& step, const Scenario& scenario, const Failure& failure) {
  if (step.may_ask_more && may_miss_a_bound(scenario.expect, failure.check)) return {};
  const std::vector<Edit> edits = step.edits(scenario, failure);
  Collector collector{scenario};
  std::size_t size = step.together ? edits.size() : std::min<std::size_t>(1, edits.size());
  while (size > 0) {
    for (std::size_t begin = 0; begin < edits.size(); begin += size) {
      Scenario edited = scenario;
      for (std::size_t at = std::min(begin + size, edits.size()); at > begin; --at) edits[at - 1](edited);
      collector.add(std::move(edited));
    }
    size = size == 1 ? 0 : (size + 1) / 2;
  }
  return std::move(collector.list);
}

}  // namespace squall::scenarios
