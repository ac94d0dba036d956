#include "sim/scenario/language/print.h"

#include <fmt/format.h>

#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {

Table document_of(Scenario scenario) {
  using schema::keys_of;
  Table document;
  const auto write_features = [&](schema::TablePosition position) {
    for (const schema::FeatureKeys* feature : schema::all_feature_keys()) {
      if (feature->write_tables != nullptr && feature->position == position) feature->write_tables(document, scenario);
    }
  };
  document.word("title", scenario.title);
  write_unless_empty(document, "cluster", keys_of(scenario.cluster));
  if (scenario.component) document.table("component", keys_of(*scenario.component).write());
  write_features(schema::TablePosition::after_cluster);
  for (TopicSpec& topic : scenario.topics) document.append("topic", keys_of(topic).write());
  write_features(schema::TablePosition::after_topics);
  for (WorkloadSpec& workload : scenario.workloads) document.append("workload", keys_of(workload).write());
  write_features(schema::TablePosition::after_workloads);
  for (std::size_t at = 0; at < scenario.faults.size(); ++at) {
    FaultSpec& fault = scenario.faults[at];
    const std::string_view action = fault_info(fault.kind).name;
    if (fault.name == fmt::format("{}#{}", action, at + 1)) fault.name.clear();
    document.append("fault", keys_of(fault).write().table(action, action_table(fault)));
  }
  if (scenario.swarm) document.table("swarm", keys_of(*scenario.swarm).write());
  write_features(schema::TablePosition::after_faults);
  write_unless_empty(document, "expect", keys_of(scenario.expect));
  write_unless_empty(document, "run", keys_of(scenario.run));
  return document;
}

std::string print_scenario(const Scenario& scenario) { return write_toml(document_of(scenario)); }

}  // namespace squall::scenarios
