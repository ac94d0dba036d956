// Starts each workload's function on its client nodes.
#include "harness/engine/workloads.h"

namespace squall::scenarios {
namespace {

void run_workload_client(RunContext& run, ClientNode& client, runtime::World& world) {
  const WorkloadPlan& workload = run.plan.workloads[client.workload];
  switch (workload.kind) {
    case WorkloadKind::produce: return run_producer(run, client, world);
    case WorkloadKind::consume: return workload.group ? run_group_member(run, client, world) : run_consumer(run, client, world);
    case WorkloadKind::table: return run_table_client(run, client, world);
    case WorkloadKind::transactions: return run_transactions(run, client, world);
    case WorkloadKind::admin: return run_admin(run, client, world);
    case WorkloadKind::znodes: return run_znodes(run, client, world);
  }
}

}  // namespace

void start_clients(RunContext& run) {
  for (const auto& one : run.clients) {
    ClientNode& client = *one;
    const auto main = [&run, &client](runtime::World& world) {
      ++client.incarnations;
      run_workload_client(run, client, world);
      client.finished = true;
    };
    run.target.start_client(client.node, "client", main, nullptr);
  }
}

}  // namespace squall::scenarios
