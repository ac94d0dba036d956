// Opens the closed replicas of a partition table: those that requests need at once, and the others in the background.
#pragma once

#include <functional>
#include <span>

#include "broker/partition/partition_table.h"
#include "core/runtime/task.h"

namespace squall::broker {

class ReplicaOpener {
 public:
  // Runs a change of the table in turn with the metadata.
  using WithTable = std::function<void(const std::function<bool()>&)>;

  ReplicaOpener(runtime::World& world, PartitionTable& table, WithTable with_table);

  // Waits for the replicas that are being opened.
  void stop();

 private:
  void open_demanded();
  void open_remaining();
  void open(std::span<const log::TopicPartition> names);

  PartitionTable& table_;
  WithTable with_table_;
  runtime::Task<void> demanded_;
  runtime::Task<void> remaining_;
};

}  // namespace squall::broker
