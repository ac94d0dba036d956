#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ranges>

#include "harness/scenario/language/print.h"
#include "harness/scenario/language/settings.h"
#include "harness/search/shrink/edits.h"

namespace squall::scenarios {
namespace {

void drop_keys(std::string_view owner, const ConfigEntries& entries, const std::function<ConfigEntries&(Scenario&)>& list,
               std::vector<Edit>& into) {
  for (const auto& entry : entries) {
    into.push_back({fmt::format("{} {}", owner, entry.first), [key = entry.first, list](Scenario& one) {
                      std::erase_if(list(one), [&](const auto& other) { return other.first == key; });
                    }});
  }
}

// A `key = value` line of a printed scenario.
struct PrintedLine {
  std::string table;        // its header
  std::size_t ordinal = 0;  // of the table, among those with this header
  std::string key;
  std::string_view text;
};

std::vector<PrintedLine> printed_lines(std::string_view printed) {
  std::vector<PrintedLine> lines;
  PrintedLine line;
  for (const auto part : printed | std::views::split('\n')) {
    line.text = {part.begin(), part.end()};
    if (line.text.starts_with('[')) {
      line.ordinal = line.text == line.table ? line.ordinal + 1 : 0;
      line.table = line.text;
    } else if (!line.text.empty()) {
      line.key = line.text.substr(0, line.text.find(" = "));
      lines.push_back(line);
    }
  }
  return lines;
}

// Removes the line, unless the scenario is invalid without it.
void drop_printed_line(Scenario& scenario, const PrintedLine& wanted) {
  std::string text = print_scenario(scenario);
  for (const PrintedLine& line : printed_lines(text)) {
    if (line.table != wanted.table || line.ordinal != wanted.ordinal || line.key != wanted.key) continue;
    text.erase(static_cast<std::size_t>(line.text.data() - text.data()), line.text.size() + 1);
    if (auto parsed = parse_scenario(text, scenario.file, scenario.name)) scenario = std::move(*parsed);
    return;
  }
}

// Keys that other steps reduce, or that a scenario needs.
bool is_structural_key(const PrintedLine& line) {
  constexpr auto keys = std::to_array<std::string_view>(
      {"title",   "brokers", "controllers", "combined", "ensemble",   "name",    "partitions", "replication",
       "produce", "consume", "admin",       "znodes",   "operations", "clients", "rate",       "at",
       "on",      "after",   "every",       "times",    "duration",   "heal",    "seeds",      "core"});
  const bool is_action = line.table == "[[fault]]" && fault_named(line.key) != nullptr;
  return is_action || line.table == "[expect]" || std::ranges::count(keys, line.key) > 0;
}

// Adds an edit for every line that the edits so far would leave. This covers new keys without a change here.
void drop_other_keys(const Scenario& scenario, std::vector<Edit>& into) {
  Scenario rest = scenario;
  for (const Edit& edit : into | std::views::reverse) edit.apply(rest);
  const std::string text = print_scenario(rest);
  std::vector<Edit> others;
  for (PrintedLine line : printed_lines(text)) {
    if (is_structural_key(line)) continue;
    line.text = {};
    const std::string owner =
        line.table == "[[fault]]" ? scenario.faults[line.ordinal].name : fmt::format("{} {}", line.table, line.ordinal);
    others.push_back({fmt::format("{} {}", owner, line.key), [line](Scenario& one) { drop_printed_line(one, line); }});
  }
  // They are applied last, because parsing drops the values that the other edits expect to find.
  into.insert(into.begin(), others.begin(), others.end());
}

void set_cluster_back(const ClusterSpec& cluster, std::vector<Edit>& into) {
  const auto drop = [&](std::string_view name, ConfigEntries ClusterSpec::* member) {
    drop_keys(name, cluster.*member, [member](Scenario& one) -> ConfigEntries& { return one.cluster.*member; }, into);
  };
  drop("config", &ClusterSpec::config);
  drop("broker_config", &ClusterSpec::broker_config);
  drop("controller_config", &ClusterSpec::controller_config);
  drop("ensemble_config", &ClusterSpec::ensemble_config);
  drop("costs", &ClusterSpec::costs);
  if (cluster.racks > 0) into.push_back({"racks", [](Scenario& one) { one.cluster.racks = 0; }});
}

bool is_selected_by_name(const Scenario& scenario, const WorkloadSpec& workload) {
  const auto names_it = [&](const std::optional<Selector>& selector) { return selector && selector->topic == workload.name; };
  return std::ranges::any_of(scenario.faults, [&](const FaultSpec& fault) {
    return names_it(fault.node) || names_it(fault.from) || names_it(fault.to);
  });
}

void set_workload_back(const Scenario& scenario, std::size_t index, std::vector<Edit>& into) {
  const WorkloadSpec& workload = scenario.workloads[index];
  const auto add = [&](std::string_view key, std::function<void(WorkloadSpec&)> change) {
    into.push_back({fmt::format("{} {}", workload.name, key),
                    [index, change = std::move(change)](Scenario& one) { change(one.workloads[index]); }});
  };
  for (const WorkloadSetting& setting : workload_settings()) {
    if (!setting.belongs_to(workload.kind) || workload.*setting.member == setting.fallback(workload)) continue;
    if (setting.member == &WorkloadSpec::clients) continue;
    add(setting.key, [&setting](WorkloadSpec& one) { one.*setting.member = setting.fallback(one); });
  }
  if (workload.client != ClientProfile::squall) add("client", [](WorkloadSpec& one) { one.client = ClientProfile::squall; });
  if (workload.churn) add("churn", [](WorkloadSpec& one) { one.churn.reset(); });
  if (!workload.group.empty()) add("group", [](WorkloadSpec& one) { one.group.clear(); });
  if (workload.name_place.line > 0 && !is_selected_by_name(scenario, workload))
    add("name", [](WorkloadSpec& one) { one.name.clear(); });
  for (const RateChange& change : workload.rate_changes) {
    add(fmt::format("rate at {}", change.at.count()), [at = change.at](WorkloadSpec& one) {
      std::erase_if(one.rate_changes, [at](const RateChange& other) { return other.at == at; });
    });
  }
  for (const auto& entry : workload.partition_work) {
    add(fmt::format("work of {}", entry.first),
        [partition = entry.first](WorkloadSpec& one) { one.partition_work.erase(partition); });
  }
}

void set_fault_back(const FaultSpec& fault, std::size_t index, std::vector<Edit>& into) {
  const auto add = [&](std::string_view key, std::function<void(FaultSpec&)> change) {
    into.push_back({fmt::format("{} {}", fault.name, key),
                    [index, change = std::move(change)](Scenario& one) { change(one.faults[index]); }});
  };
  drop_keys(
      fault.name, fault.step.config, [index](Scenario& one) -> ConfigEntries& { return one.faults[index].step.config; }, into);
  if (fault.step.rack > 0) add("rack", [](FaultSpec& one) { one.step.rack = 0; });
  for (std::ptrdiff_t at = 0; at < std::ssize(fault.step.partitions); ++at) {
    add(fmt::format("partition {}", at), [at](FaultSpec& one) {
      if (one.step.partitions.size() > 1) one.step.partitions.erase(one.step.partitions.begin() + at);
    });
  }
  if (fault.delay != FaultSpec{}.delay) add("delay", [](FaultSpec& one) { one.delay = FaultSpec{}.delay; });
  if (fault.spare_last_copy) add("spare_last_copy", [](FaultSpec& one) { one.spare_last_copy = false; });
  for (const ParameterInfo& parameter : fault_info(fault.kind).parameters) {
    const bool is_value = parameter.kind == ParameterKind::value || parameter.kind == ParameterKind::flag;
    if (!is_value || parameter.fallback.empty() || fault.value(parameter.name) == fallback_of(parameter)) continue;
    add(parameter.name, [&parameter](FaultSpec& one) {
      std::ranges::find(one.values, parameter.name, &std::pair<std::string_view, Value>::first)->second =
          fallback_of(parameter);
    });
  }
}

}  // namespace

std::vector<Edit> drop_settings(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  set_cluster_back(scenario.cluster, edits);
  for (std::size_t index = 0; index < scenario.topics.size(); ++index) {
    const TopicSpec& topic = scenario.topics[index];
    drop_keys(topic.name, topic.config, [index](Scenario& one) -> ConfigEntries& { return one.topics[index].config; }, edits);
  }
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) set_workload_back(scenario, index, edits);
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) set_fault_back(scenario.faults[index], index, edits);
  drop_other_keys(scenario, edits);
  return edits;
}

// A bound that is taken away demands less. But those that have a default, which may demand more, stay where they may be what
// failed: `full_isr_after_heal` and `migrated_after_heal`. `heal` and `groups_settle_after_heal` always stay: they give more
// time than their defaults do, and where the bug is mended the run comes to them.
std::vector<Edit> drop_expectations(const Scenario& scenario, const Failure& failure) {
  const ExpectSpec& expect = scenario.expect;
  std::vector<Edit> edits;
  // The gates: a run that fails a check is not asked whether it did enough.
  edits.push_back({"activity", [](Scenario& one) {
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
                   }});
  std::size_t number = 0;
  for (const auto bound : {&ExpectSpec::available_after_heal, &ExpectSpec::produce_latency_max, &ExpectSpec::unavailable_max,
                           &ExpectSpec::controller_failover}) {
    ++number;
    if (expect.*bound)
      edits.push_back({fmt::format("bound {}", number), [bound](Scenario& one) { (one.expect.*bound).reset(); }});
  }
  for (const ImpactBoundKey& key : impact_bound_keys) {
    if (expect.impact.*key.member)
      edits.push_back({std::string{key.name}, [&key](Scenario& one) { (one.expect.impact.*key.member).reset(); }});
  }
  for (const EventExpectation& event : expect.events) {
    edits.push_back({fmt::format("event {}", static_cast<int>(event.event)), [name = event.event](Scenario& one) {
                       std::erase_if(one.expect.events, [&](const EventExpectation& other) { return other.event == name; });
                     }});
  }
  if (failure.under_way < scenario.run.duration) {
    edits.push_back({"recovery", [](Scenario& one) {
                       one.expect.full_isr_after_heal.reset();
                       one.expect.migrated_after_heal.reset();
                     }});
  }
  return edits;
}

}  // namespace squall::scenarios
