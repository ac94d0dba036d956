// The phases of a run, in order. Each returns early if the run is stopped.
#pragma once

#include <expected>
#include <functional>

#include "harness/runner/active_run.h"

namespace squall::scenarios {

// How long the harness waits for processes to stop and for clients to catch up.
inline constexpr Duration stop_limit = std::chrono::seconds{90};
// How long it waits for replicas to converge.
inline constexpr Duration settle_limit = std::chrono::seconds{30};

// ---- phases_load.cc ----
// Starts the cluster, and creates the topics and znodes. Calls `on_loaded` after the preload, before a link copies it.
[[nodiscard]] std::expected<void, LanguageError> set_up(ActiveRun& run, const std::function<void()>& on_loaded = nullptr);
// Runs the workloads and the faults for `run.duration`.
void run_under_faults(ActiveRun& run);

// ---- phases_preload.cc; each returns at once in a run without a preloaded topic ----
[[nodiscard]] std::expected<void, LanguageError> preload_topics(ActiveRun& run);
// Compares the leaders' files with the preloaded batches. The final read skips most of those that are unchanged.
void verify_preloaded_files(ActiveRun& run);

// ---- phases_recovery.cc ----
// Heals all faults but isolates one server. The rest of the cluster must recover without it.
void recover_core(ActiveRun& run);
// Heals everything. Every partition and every group must recover.
void recover_cluster(ActiveRun& run);

// ---- phases_rebuild.cc ----
// Call before the heal. Reports the rebuilds that it speeds up by lifting a limit, and the bounds that it leaves undecided.
void note_rebuilds_behind_faults(ActiveRun& run);
// Call when the operator steps are out of time. Suspends them if they wait for rebuilds that will end.
void suspend_steps_behind_rebuilds(ActiveRun& run);
// Waits while such rebuilds keep partitions below their minimum ISR, because the later phases write to every partition.
void await_min_isr(ActiveRun& run);
// Makes the check `recovers` accept a rebuild at its limit, unless the scenario has a deadline of its own. Needs an inspector.
void set_rebuild_policy(ActiveRun& run);

// ---- phases_drain.cc ----
// Stops the producers, lets the consumers catch up, and stops them too.
void end_workloads(ActiveRun& run);
// Reads every partition and znode from start to end.
void final_read(ActiveRun& run);

// ---- phases_transactions.cc; each returns at once in a run without transactions ----
// Makes the checks and the fault atlas follow the partitions that transactions use.
void track_transactions(ActiveRun& run);
// Each transactional producer must commit after the heal.
void await_transactions(ActiveRun& run);
// Call after the other producers have stopped.
void drain_pipelines(ActiveRun& run);
void final_read_committed(ActiveRun& run);

// ---- phases_tiered.cc ----
// With a [store], all closed segments must be uploaded, and all objects that no log needs must be deleted.
void settle_tiers(ActiveRun& run);

// ---- phases_link.cc; only in a run with a link ----
// Starts the destination cluster, and creates the link unless a step does.
[[nodiscard]] std::expected<void, LanguageError> set_up_link(ActiveRun& run);
// Call when the mirrored topics get no more writes. With preloaded or scaled data, waits for as long as the link copies it.
void await_link_backlog(ActiveRun& run);
// Call when the source is idle. The mirrors must catch up and the moved clients must work. Reads and stops the destination.
void finish_link(ActiveRun& run);

// ---- phases_shutdown.cc ----
// All voter changes must complete, and all nodes must agree on the voters.
void settle_voters(ActiveRun& run);
// Compares the metadata and the files of all nodes, if the target has an inspector.
void compare_nodes(ActiveRun& run);
void stop_cluster(ActiveRun& run);
// Reports a process that did not exit, or that leaked resources.
void check_exit(RunContext& context, NodeIndex node, bool exited);

}  // namespace squall::scenarios
