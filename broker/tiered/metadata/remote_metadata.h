// Read access to the replicated metadata of remote segments. Every broker follows all of __remote_log_metadata.
//
// The view may lag. An offset between the log start and the local log start that no segment covers is therefore a reason to
// retry, never to report OFFSET_OUT_OF_RANGE.
#pragma once

#include "broker/tiered/metadata/remote_partition.h"
#include "core/base/time.h"

namespace squall::broker {

class RemoteMetadata {
 public:
  // Null until this broker has caught up with the partition's records once. Valid until the next wait.
  [[nodiscard]] virtual const RemotePartition* find(const RemotePartitionId& id) const = 0;
  // May wait. The same, but null only at the deadline or when the broker stops.
  [[nodiscard]] virtual const RemotePartition* wait_until_loaded(const RemotePartitionId& id, Instant deadline) = 0;

 protected:
  ~RemoteMetadata() = default;
};

[[nodiscard]] inline Lineage lineage_of(const log::Log& log) { return {log.leader_epochs(), log.log_end_offset()}; }
[[nodiscard]] inline RemotePartitionId remote_id_of(const log::Log& log) {
  return {log.topic_id(), log.partition().partition.value(), log.partition().topic};
}

}  // namespace squall::broker
