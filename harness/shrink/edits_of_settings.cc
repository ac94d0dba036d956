#include <algorithm>

#include "harness/language/settings.h"
#include "harness/shrink/edits.h"

namespace squall::scenarios {
namespace {

void drop_keys(const ConfigEntries& entries, const std::function<ConfigEntries&(Scenario&)>& list, std::vector<Edit>& into) {
  for (const auto& entry : entries) {
    into.push_back([key = entry.first, list](Scenario& one) {
      std::erase_if(list(one), [&](const auto& other) { return other.first == key; });
    });
  }
}

template <class T>
void set_back(const ClusterSpec& cluster, T ClusterSpec::* member, std::vector<Edit>& into) {
  if (cluster.*member == ClusterSpec{}.*member) return;
  into.push_back([member](Scenario& one) { one.cluster.*member = ClusterSpec{}.*member; });
}

void set_cluster_back(const ClusterSpec& cluster, std::vector<Edit>& into) {
  drop_keys(cluster.config, [](Scenario& one) -> ConfigEntries& { return one.cluster.config; }, into);
  drop_keys(cluster.broker_config, [](Scenario& one) -> ConfigEntries& { return one.cluster.broker_config; }, into);
  drop_keys(cluster.controller_config, [](Scenario& one) -> ConfigEntries& { return one.cluster.controller_config; }, into);
  drop_keys(cluster.ensemble_config, [](Scenario& one) -> ConfigEntries& { return one.cluster.ensemble_config; }, into);
  drop_keys(cluster.costs, [](Scenario& one) -> ConfigEntries& { return one.cluster.costs; }, into);
  set_back(cluster, &ClusterSpec::hardware, into);
  set_back(cluster, &ClusterSpec::racks, into);
  set_back(cluster, &ClusterSpec::disks, into);
  set_back(cluster, &ClusterSpec::disk_size, into);
  set_back(cluster, &ClusterSpec::page_cache, into);
  set_back(cluster, &ClusterSpec::clock_skew, into);
  set_back(cluster, &ClusterSpec::initial_voters, into);
  set_back(cluster, &ClusterSpec::dynamic_voters, into);
}

void set_workload_back(const WorkloadSpec& workload, std::size_t index, std::vector<Edit>& into) {
  for (const WorkloadSetting& setting : workload_settings()) {
    if (!setting.belongs_to(workload.kind) || workload.*setting.member == setting.fallback()) continue;
    into.push_back([index, &setting](Scenario& one) { one.workloads[index].*setting.member = setting.fallback(); });
  }
  if (!workload.group.empty()) into.push_back([index](Scenario& one) { one.workloads[index].group.clear(); });
  if (workload.stop) into.push_back([index](Scenario& one) { one.workloads[index].stop.reset(); });
  if (workload.rack > 0) into.emplace_back([index](Scenario& one) { one.workloads[index].rack = 0; });
  for (const RateChange& change : workload.rate_changes) {
    into.emplace_back([index, at = change.at](Scenario& one) {
      std::erase_if(one.workloads[index].rate_changes, [at](const RateChange& other) { return other.at == at; });
    });
  }
  for (const auto& entry : workload.partition_work) {
    into.emplace_back(
        [index, partition = entry.first](Scenario& one) { one.workloads[index].partition_work.erase(partition); });
  }
}

void simplify_step(const StepSpec& step, std::size_t index, std::vector<Edit>& into) {
  drop_keys(step.config, [index](Scenario& one) -> ConfigEntries& { return one.faults[index].step.config; }, into);
  if (step.rack > 0) into.emplace_back([index](Scenario& one) { one.faults[index].step.rack = 0; });
  for (std::ptrdiff_t at = 0; at < std::ssize(step.partitions); ++at) {
    into.emplace_back([index, at](Scenario& one) {
      std::vector<PartitionChoice>& partitions = one.faults[index].step.partitions;
      if (partitions.size() > 1) partitions.erase(partitions.begin() + at);
    });
  }
}

void set_fault_back(const FaultSpec& fault, std::size_t index, std::vector<Edit>& into) {
  simplify_step(fault.step, index, into);
  for (const ParameterInfo& parameter : fault_info(fault.kind).parameters) {
    const bool is_value = parameter.kind == ParameterKind::value || parameter.kind == ParameterKind::flag;
    if (!is_value || parameter.fallback.empty() || fault.value(parameter.name) == fallback_of(parameter)) continue;
    into.push_back([index, &parameter](Scenario& one) {
      auto& values = one.faults[index].values;
      std::ranges::find(values, parameter.name, &std::pair<std::string_view, Value>::first)->second = fallback_of(parameter);
    });
  }
}

}  // namespace

std::vector<Edit> drop_settings(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  set_cluster_back(scenario.cluster, edits);
  for (std::size_t index = 0; index < scenario.topics.size(); ++index) {
    const TopicSpec& topic = scenario.topics[index];
    drop_keys(topic.config, [index](Scenario& one) -> ConfigEntries& { return one.topics[index].config; }, edits);
    if (topic.partitions == TopicSpec{}.partitions) continue;
    edits.push_back([index](Scenario& one) { one.topics[index].partitions = TopicSpec{}.partitions; });
  }
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) {
    set_workload_back(scenario.workloads[index], index, edits);
  }
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) set_fault_back(scenario.faults[index], index, edits);
  if (scenario.migration) edits.push_back([](Scenario& one) { one.migration.reset(); });
  return edits;
}

// A bound that is taken away demands less. But those that have a default, which may demand more, stay where they may be what
// failed: `full_isr_after_heal` and `migrated_after_heal`. `heal` and `groups_settle_after_heal` always stay: they give more
// time than their defaults do, and where the bug is mended the run comes to them.
std::vector<Edit> drop_expectations(const Scenario& scenario, const Failure& failure) {
  const ExpectSpec& expect = scenario.expect;
  std::vector<Edit> edits;
  // The gates: a run that fails a check is not asked whether it did enough.
  edits.push_back([](Scenario& one) {
    const ExpectSpec defaults;
    one.expect.produce_latency_min.reset();
    one.expect.unavailable_min.reset();
    one.expect.impact.expired_min = 0;
    one.expect.acked_min = defaults.acked_min;
    one.expect.read_min = defaults.read_min;
    one.expect.faults_min = defaults.faults_min;
    one.expect.operations_min = defaults.operations_min;
    for (EventExpectation& event : one.expect.events) event.least = 0;
    std::erase_if(one.expect.events, [](const EventExpectation& event) { return event.most == INT64_MAX; });
  });
  for (const auto bound : {&ExpectSpec::available_after_heal, &ExpectSpec::produce_latency_max, &ExpectSpec::unavailable_max,
                           &ExpectSpec::controller_failover}) {
    if (expect.*bound) edits.push_back([bound](Scenario& one) { (one.expect.*bound).reset(); });
  }
  for (const ImpactBoundKey& key : impact_bound_keys) {
    if (expect.impact.*key.member) edits.push_back([&key](Scenario& one) { (one.expect.impact.*key.member).reset(); });
  }
  for (const EventExpectation& event : expect.events) {
    edits.push_back([name = event.event](Scenario& one) {
      std::erase_if(one.expect.events, [&](const EventExpectation& other) { return other.event == name; });
    });
  }
  if (failure.under_way < scenario.run.duration) {
    edits.push_back([](Scenario& one) {
      one.expect.full_isr_after_heal.reset();
      one.expect.migrated_after_heal.reset();
    });
  }
  return edits;
}

}  // namespace squall::scenarios
