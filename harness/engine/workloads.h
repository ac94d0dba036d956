// What runs on the client nodes. Each is the process function of its node: it returns when the run asks clients to end, and
// starts anew after the node was killed.
#pragma once

#include <string>
#include <vector>

#include "harness/engine/context.h"
#include "runtime/world.h"

namespace squall::scenarios {

// Starts the processes of all workload clients.
void start_clients(RunContext& run);

void run_producer(RunContext& run, ClientNode& client, runtime::World& world);
void run_consumer(RunContext& run, ClientNode& client, runtime::World& world);
void run_group_member(RunContext& run, ClientNode& client, runtime::World& world);
void run_admin(RunContext& run, ClientNode& client, runtime::World& world);
void run_znodes(RunContext& run, ClientNode& client, runtime::World& world);
void run_table_client(RunContext& run, ClientNode& client, runtime::World& world);
// The partitions of a table workload's topic, by index.
[[nodiscard]] std::vector<PartitionId> table_partitions(RunContext& run, const WorkloadPlan& workload);
void run_transactions(RunContext& run, ClientNode& client, runtime::World& world);
// Where the clients of the workload make their ephemeral znodes.
[[nodiscard]] std::string ephemerals_path(const WorkloadPlan& workload);

// ---- the run's own client ----
// Creates the declared topics, trying until they are there. False when `deadline` came first; `why` says what failed last.
[[nodiscard]] bool create_declared_topics(RunContext& run, runtime::World& world, Instant deadline, std::string& why);
// Likewise for the users of a secured cluster.
[[nodiscard]] bool create_users(RunContext& run, runtime::World& world, Instant deadline, std::string& why);
using OnProbed = std::function<void(const PartitionHistory&, bool worked)>;
// Writes to and reads from each partition until it works, or `deadline`.
void probe_partitions(RunContext& run, runtime::World& world, std::span<const PartitionId> partitions, Instant deadline,
                      const OnProbed& tell);
// Until all serve: a topic that is made sooner lies on those that happened to be first.
void await_brokers(const RunContext& run, runtime::World& world, Instant deadline);
// Reads everything from log start to log end, and compares the topics with what must be there.
void sweep_partitions(RunContext& run, runtime::World& world, Instant deadline);

// Waits until the pipeline has committed all its input.
void drain_pipeline(RunContext& run, runtime::World& world, const TransactionPlan& pipeline, Instant deadline);
// Waits until no transaction is open, reads all committed records and offsets, and runs the final checks on transactions.
void audit_transactions(RunContext& run, runtime::World& world, Instant deadline);

// Makes the znodes that the workloads begin with, trying until they are there.
[[nodiscard]] bool create_znodes(RunContext& run, runtime::World& world, Instant deadline, std::string& why);
// Deletes those that are there, in this order, trying until it is done.
void remove_znodes(RunContext& run, runtime::World& world, const std::vector<std::string>& paths);
// Writes to the ensemble until it works, or `deadline`.
void probe_ensemble(RunContext& run, runtime::World& world, Instant deadline);
// Reads every znode that must be there, and waits until no ephemeral one is, for all clients have ended.
void sweep_znodes(RunContext& run, runtime::World& world, Instant deadline);

}  // namespace squall::scenarios
