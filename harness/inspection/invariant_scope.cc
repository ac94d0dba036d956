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
  const auto is_overdue = [&run](Instant start, Duration delay) {
    return run.now() - start > delay + 2 * run.quiet.allowances().response + std::chrono::seconds{1} && run.quiet.covers(start);
  };
  run.inspector->check_invariants(checks.invariants, {.suspended = suspended,
                                                      .disk_corrupted = [&run] { return !run.atlas.damaged_servers().empty(); },
                                                      .controller_wiped = [&run] { return run.atlas.controller_wiped(); },
                                                      .wipes = [&run](NodeId server) { return run.atlas.wipes(server); },
                                                      .is_overdue = is_overdue,
                                                      .migrates = run.plan.migration.has_value()});
}

}  // namespace squall::scenarios
