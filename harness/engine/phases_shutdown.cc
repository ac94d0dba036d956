// The last phases of a run: comparing the nodes, then stopping them.
#include <algorithm>

#include "harness/engine/phases.h"
#include "harness/runner/node_checks.h"
#include "harness/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

// Requests a controlled shutdown of the servers that `selected` accepts, and waits for it.
template <class Server, class Selected>
void stop_servers(ActiveRun& run, std::vector<Server>& servers, const Selected& selected) {
  Target& target = run.context.target;
  for (Server& server : servers) {
    if (!selected(server)) continue;
    server.wanted = false;
    target.request_stop(server.node);
  }
  run.driver.run_until("stopping", target.now() + stop_limit, [&] {
    return std::ranges::none_of(servers,
                                [&](const Server& server) { return selected(server) && target.has_process(server.node); });
  });
}

}  // namespace

void check_exit(RunContext& context, NodeIndex node, bool exited) {
  NothingLeaks& check = *context.checks.nodes().leaks;
  const std::string& name = context.node_names[node];
  if (!exited) return check.never_stopped(name, context.now());
  if (context.inspector != nullptr) check.stopped(name, context.inspector->leftovers(node), context.now());
}

void settle_voters(ActiveRun& run) {
  RunContext& context = run.context;
  const auto agreed = [&] {
    const std::vector<VoterView> voters = context.view().voters();
    return context.voter_changes == 0 && !voters.empty() && std::ranges::all_of(context.servers, [&](const ServerNode& server) {
             const ServerInspector* process = context.inspect(server);
             return process == nullptr || process->voters() == voters;
           });
  };
  if (run.driver.run_until("voters settle", context.now() + stop_limit, agreed) || run.stopped()) return;
  context.checks.report(
      {"voters_agree",
       context.voter_changes > 0 ? "a voter change did not complete after the heal" : "the nodes disagree on the set of voters",
       context.now()});
}

void compare_nodes(ActiveRun& run) {
  if (run.ensemble) {
    run.driver.run_until("settling", run.context.now() + settle_limit, [&] { return run.ensemble->settled(); });
    if (!run.stopped()) run.ensemble->compare();
  }
  if (run.stopped() || !run.cluster) return;
  const auto settled = [&] { return run.cluster->settled(); };
  const bool is_settled = run.driver.run_until("settling", run.context.now() + settle_limit / 2, settled);
  if (run.stopped()) return;
  const Offset required = run.cluster->newest_offset();
  // The heal does not speed up packets that are already delayed, and a node has only one Fetch in flight.
  const Instant fetches_from = std::max(run.context.now(), run.cluster->quorum_retries_by());
  if (!is_settled) run.driver.run_until("settling", fetches_from + settle_limit / 2, settled);
  if (!run.stopped()) run.cluster->compare(required);
}

// Brokers stop first, because a controlled shutdown needs the controllers or ZooKeeper.
void stop_cluster(ActiveRun& run) {
  RunContext& context = run.context;
  context.timeline.add(context.now(), EntryKind::phase, "all processes are stopped");
  context.quiet.close();
  run.service.reset();
  context.target.request_stop(context.control);
  stop_servers(run, context.servers, [](const ServerNode& server) { return server.plan->is_broker; });
  if (!run.stopped()) stop_servers(run, context.servers, [](const ServerNode& server) { return !server.plan->is_broker; });
  if (run.stopped()) return;
  for (const ServerNode& server : context.servers) check_exit(context, server.node, !context.target.has_process(server.node));
  stop_servers(run, context.ensemble, [](const EnsembleNode&) { return true; });
  if (run.stopped()) return;
  for (const EnsembleNode& server : context.ensemble)
    check_exit(context, server.node, !context.target.has_process(server.node));
}

}  // namespace squall::scenarios
