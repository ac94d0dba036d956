#include "sim/features/quorum/keys/quorum_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/scenario/language/document.h"
#include "sim/scenario/language/fault_rows.h"

namespace squall::scenarios::schema {
namespace fault_rows {
namespace {

ParameterInfo standby() { return server("controller.standby", "target controller"); }
ParameterInfo direct_request() {
  return value("direct", flag(), "false",
               "send the request to the quorum's leader, not through a broker (--bootstrap-controller)");
}

void add_voter_faults(Faults& faults) {
  faults.list_after(FaultKind::message_hold);
  faults.add(FaultKind::add_voter, "add_voter", Harm::none, {instantaneous, voter_change, needs_no_injector, on_hosted_servers},
             "an operator adds a controller to the voters", {server("any.controller", "target controller"), direct_request()});
  faults.add(FaultKind::remove_voter, "remove_voter", Harm::none,
             {instantaneous, voter_change, needs_no_injector, on_hosted_servers},
             "an operator removes a voter, which may be the leader", {standby(), direct_request()});
  faults.add(
      FaultKind::replace_voter, "replace_voter", Harm::stored, {instantaneous, fails_disk, voter_change, on_hosted_servers},
      "a controller is wiped and reformatted; an operator removes the old voter and adds the new one", {standby(), down("1s")});
}

}  // namespace
}  // namespace fault_rows

namespace {

void check_voter_changes(const Scenario& scenario, ErrorSink& errors) {
  if (scenario.cluster.dynamic_voters) return;
  constexpr std::string_view why = "needs voters = \"dynamic\" in [cluster]";
  for (const FaultSpec& fault : scenario.faults) {
    if (!is_voter_change(fault.kind)) continue;
    errors.report(fault.place, fmt::format("fault \"{}\".{}", fault.name, fault_info(fault.kind).name), std::string{why});
  }
  if (scenario.swarm && std::ranges::any_of(scenario.swarm->kinds, is_voter_change))
    errors.report({}, "swarm.faults", std::string{why});
}

}  // namespace

constinit const FeatureKeys quorum_feature_keys{
    .add_faults = fault_rows::add_voter_faults,
    .check_references = check_voter_changes,
};

}  // namespace squall::scenarios::schema
