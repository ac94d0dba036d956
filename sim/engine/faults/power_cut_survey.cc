#include "sim/engine/faults/power_cut_survey.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>

#include "core/log/files.h"
#include "core/protocol/record_batch.h"
#include "sim/engine/supervisor.h"
#include "sim/targets/node_inspector.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

// Reading the files costs real time.
constexpr std::size_t surveyed_partitions_max = 256;
constexpr std::int64_t surveyed_records_max = 100'000;

std::vector<StoredBatch> batches_in_program_files(const ServerPrograms& programs, NodeIndex node, const std::string& path) {
  std::vector<std::string> names = programs.list_files(node, path).value_or(std::vector<std::string>{});
  std::ranges::sort(names);
  std::vector<StoredBatch> batches;
  for (const std::string& name : names) {
    if (!name.ends_with(log::log_suffix)) continue;
    const std::string bytes = programs.read_file(node, fmt::format("{}/{}", path, name)).value_or("");
    protocol::BatchCursor cursor{as_bytes(bytes)};
    for (protocol::RecordBatchView batch; cursor.next(batch);)
      batches.push_back({batch.base_offset(), batch.next_offset(), XXH3_64bits(batch.bytes().data(), batch.bytes().size())});
  }
  return batches;
}

std::vector<StoredBatch> surveyed_batches(Cluster& cluster, NodeIndex node, const std::string& path) {
  if (cluster.inspector != nullptr) return cluster.inspector->stored_batches(node, path);
  ServerPrograms& programs = *cluster.target.server_programs();
  // The simulated disk may have evicted the bytes of a failed sync, which the program still reads.
  return cluster.server_at(node)->sync_faults.empty() ? programs.batches_on_disk(node, path)
                                                      : batches_in_program_files(programs, node, path);
}

}  // namespace

PowerCutSurvey::PowerCutSurvey(Cluster& cluster, ClusterModel& model, const ServerNode& server)
    : cluster_{cluster}, node_{server.node} {
  const ServerInspector* process = cluster.inspect(server);
  History& history = model.history;
  if (history.size() > surveyed_partitions_max) return;
  if (process == nullptr) {
    const bool can_read = cluster.inspector != nullptr || cluster.target.server_programs() != nullptr;
    if (can_read && server.plan->is_broker) read_directories(model, server);
    return;
  }
  for (ReplicaStatus& replica : process->replicas()) {
    const bool is_tracked = history.find(replica.topic, replica.partition) != nullptr;
    if (!is_tracked || replica.log_end.value() - replica.log_start.value() > surveyed_records_max) continue;
    std::vector<StoredBatch> batches = cluster.inspector->stored_batches(node_, replica.path);
    const std::string_view name = std::string_view{replica.path}.substr(replica.path.rfind('/') + 1);
    const bool has_hidden_batches = model.atlas.has_damage(name, server.plan->id) &&
                                    !covers_offsets(batches, std::max(replica.log_start, replica.local_start), replica.log_end);
    replicas_.push_back({history.partition_id(replica.topic, replica.partition), std::move(replica.path), std::move(batches),
                         has_hidden_batches});
  }
}

// For a server without a process that could list its replicas. A log that is in several directories is left out.
void PowerCutSurvey::read_directories(ClusterModel& model, const ServerNode& server) {
  History& history = model.history;
  for (PartitionId id = 0; id < history.size(); ++id) {
    const PartitionHistory& partition = history.partition(id);
    if (partition.end() > surveyed_records_max) continue;
    const std::string name = fmt::format("{}-{}", partition.topic(), partition.partition());
    std::vector<Replica> found;
    for (const std::string& directory : log_directories_of(server)) {
      const std::string path = fmt::format("{}/{}", directory, name);
      found.push_back({id, path, surveyed_batches(cluster_, node_, path), model.atlas.has_damage(name, server.plan->id)});
    }
    if (found.size() > 1) std::erase_if(found, [](const Replica& one) { return one.batches.empty(); });
    if (found.size() == 1) replicas_.push_back(std::move(found.front()));
  }
}

Survivors PowerCutSurvey::survivors() const {
  Survivors survivors;
  for (const Replica& replica : replicas_) {
    survivors[replica.partition] = compare_logs(replica.batches, surveyed_batches(cluster_, node_, replica.path));
    if (replica.has_hidden_batches) survivors[replica.partition].intact = false;
  }
  return survivors;
}

bool covers_offsets(const std::vector<StoredBatch>& batches, Offset start, Offset end) {
  Offset next = start;
  for (const StoredBatch& batch : batches) {
    if (batch.base > next) break;
    next = std::max(next, batch.end);
  }
  return next >= end;
}

Survivor compare_logs(const std::vector<StoredBatch>& before, const std::vector<StoredBatch>& after) {
  if (before.empty()) return {.end = 0, .intact = after.empty()};
  // A deleted segment may be back.
  const auto first = std::ranges::find(after, before.front());
  const auto kept = std::mismatch(before.begin(), before.end(), first, after.end()).first;
  return {.end = kept == before.begin() ? 0 : std::prev(kept)->end.value(), .intact = before == after};
}

}  // namespace squall::scenarios
