#include "harness/inspection/invariant_scope.h"

#include "harness/checks/nodes/node_checks.h"
#include "harness/context/context.h"
#include "harness/targets/node_inspector.h"

namespace squall::scenarios {

void start_invariant_checks(RunContext& run) {
  const NodeChecks& checks = run.checks.nodes();
  checks.invariants.set_clock([&run] { return run.now(); });
  const auto suspended = [&run, &checks] {
    return run.atlas.controller_corrupted() || run.checks.metadata().destroyed() || checks.trees->destroyed();
  };
  run.inspector->check_invariants(checks.invariants, {.suspended = suspended,
                                                      .disk_corrupted = [&run] { return !run.atlas.damaged_servers().empty(); },
                                                      .controller_wiped = [&run] { return run.atlas.controller_wiped(); },
                                                      .wipes = [&run](NodeId server) { return run.atlas.wipes(server); },
                                                      .migrates = run.plan.migration.has_value()});
}

}  // namespace squall::scenarios
