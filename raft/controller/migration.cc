#include "raft/controller/migration.h"

#include <fmt/format.h>

#include <algorithm>

#include "raft/controller/partition_change.h"

namespace squall::raft {
namespace {

// The first replica that is in sync and active; -1 if there is none.
std::int32_t first_leader(const MetadataImage& image, const protocol::PartitionRecord& partition) {
  const auto can = [&](std::int32_t id) {
    return std::ranges::find(partition.isr, id) != partition.isr.end() && image.is_active(NodeId{id});
  };
  const auto leader = std::ranges::find_if(partition.replicas, can);
  return leader == partition.replicas.end() ? no_node.value() : *leader;
}

// In the log no broker that is fenced leads, or is in an ISR that has others.
void settle(const MetadataImage& image, protocol::PartitionRecord& partition) {
  std::vector<std::int32_t> in_sync;
  std::ranges::copy_if(partition.isr, std::back_inserter(in_sync),
                       [&](std::int32_t id) { return image.is_active(NodeId{id}); });
  const bool keeps = std::ranges::find(in_sync, partition.leader) != in_sync.end();
  const std::int32_t leader = keeps ? partition.leader : first_leader(image, partition);
  const bool shrinks = !in_sync.empty() && in_sync.size() < partition.isr.size();
  if (shrinks) partition.isr = std::move(in_sync);
  if (leader != partition.leader) ++partition.leader_epoch;
  if (shrinks || leader != partition.leader) ++partition.partition_epoch;
  partition.leader = leader;
  if (!MetadataVersion::of(image).has_directories()) return;
  for (const std::int32_t replica : partition.replicas) {
    partition.directories.push_back(default_directory(image, NodeId{replica}));
  }
}

}  // namespace

Decision<MigrationResponse> decide_migration(const DecisionContext& context, const MigrationRequest& request) {
  Decision<MigrationResponse> decision;
  if (has_migrated(context.image)) return decision;
  for (protocol::MetadataRecord record : request.records) {
    const auto* const topic = std::get_if<protocol::TopicRecord>(&record);
    if (topic != nullptr && context.image.find(topic->name) != nullptr) {
      decision.records.clear();
      decision.response = {
          .error_code = protocol::to_wire(protocol::ErrorCode::topic_already_exists),
          .error_message = fmt::format("the quorum already has a topic '{}'; check that these are the right controllers, or "
                                       "reformat the controllers on new directories and restart them",
                                       topic->name)};
      return decision;
    }
    if (auto* const partition = std::get_if<protocol::PartitionRecord>(&record)) settle(context.image, *partition);
    decision.records.emplace_back(std::move(record));
  }
  return decision;
}

}  // namespace squall::raft
