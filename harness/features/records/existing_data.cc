#include "harness/features/records/existing_data.h"

#include <algorithm>

#include "harness/targets/disk_loader.h"
#include "harness/targets/node_inspector.h"

namespace squall::scenarios {

Offset existing_data_end(RunContext& run, PartitionId id) {
  const PartitionHistory& history = run.checks.history().partition(id);
  const PreloadedRecords& preload = history.preload();
  const Offset guaranteed{std::clamp<std::int64_t>(history.excused_from(), 0, preload.end())};
  if (guaranteed.value() == preload.end()) return guaranteed;
  // After a permitted loss, only the leader's files show which offsets have been used again.
  const NodeId leader = run.view().partition(history.topic(), history.partition()).value_or(PartitionView{}).leader;
  for (const ServerNode& server : run.servers) {
    const ServerInspector* const process = server.serving && server.plan->id == leader ? run.inspect(server) : nullptr;
    if (process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (replica.topic != history.topic() || replica.partition != history.partition()) continue;
      const auto intact = run.target.disk_loader()->intact_ranges(preload.topic, server.node, replica.path, guaranteed);
      if (!intact.empty()) return Offset{intact.back().end};
    }
  }
  return guaranteed;
}

}  // namespace squall::scenarios
