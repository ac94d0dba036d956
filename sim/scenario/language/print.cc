#include "sim/scenario/language/print.h"

#include <fmt/format.h>

#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {

Table document_of(Scenario scenario) {
  using schema::keys_of;
  Table document;
  const auto add_unless_empty = [&](std::string_view name, const schema::Keys& keys) {
    if (const Table table = keys.write(); !table.empty()) document.table(name, table);
  };
  document.word("title", scenario.title);
  add_unless_empty("cluster", keys_of(scenario.cluster));
  if (scenario.component) document.table("component", keys_of(*scenario.component).write());
  if (scenario.security) document.table("security", keys_of(*scenario.security).write());
  if (scenario.store) document.table("store", keys_of(*scenario.store).write());
  for (TopicSpec& topic : scenario.topics) document.append("topic", keys_of(topic).write());
  if (scenario.link) {
    document.table("link", keys_of(*scenario.link).write());
    add_unless_empty("destination", keys_of(scenario.link->destination));
    add_unless_empty("wan", keys_of(scenario.link->wan));
  }
  for (WorkloadSpec& workload : scenario.workloads) document.append("workload", keys_of(workload).write());
  for (FeedSpec& feed : scenario.feeds) document.append("workload", keys_of(feed).write());
  for (OutcomeSpec& outcome : scenario.outcomes) document.append("outcome", keys_of(outcome).write());
  for (ApplicationSpec& application : scenario.applications) document.append("application", keys_of(application).write());
  for (std::size_t at = 0; at < scenario.faults.size(); ++at) {
    FaultSpec& fault = scenario.faults[at];
    const std::string_view action = fault_info(fault.kind).name;
    if (fault.name == fmt::format("{}#{}", action, at + 1)) fault.name.clear();
    document.append("fault", keys_of(fault).write().table(action, action_table(fault)));
  }
  if (scenario.swarm) document.table("swarm", keys_of(*scenario.swarm).write());
  if (scenario.migration) document.table("migration", keys_of(*scenario.migration).write());
  add_unless_empty("expect", keys_of(scenario.expect));
  add_unless_empty("run", keys_of(scenario.run));
  return document;
}

std::string print_scenario(const Scenario& scenario) { return write_toml(document_of(scenario)); }

}  // namespace squall::scenarios
