// The replicas on this broker. There are none until the control plane has delivered the first complete metadata image.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "broker/partition/partition_table.h"
#include "core/base/assert.h"

namespace squall::broker {

// The treatment at start-up of logs that the metadata does not assign to this broker.
enum class UnassignedLogs : std::uint8_t {
  set_aside,     // the metadata is complete, so they are strays
  remove_moved,  // a ZooKeeper-mode controller omits topics that are being deleted, and names their logs later
};

class LocalPartitions {
 public:
  [[nodiscard]] bool is_loaded() const { return table_ != nullptr; }
  // Only once they are loaded.
  [[nodiscard]] PartitionTable& table() const { return *table_; }
  void set_loaded(std::unique_ptr<PartitionTable> table) {
    SQUALL_ASSERT(table_ == nullptr, "the partitions are loaded once");
    table_ = std::move(table);
  }

  // Takes the replicas in a failed log directory offline.
  void fail_directory(Uuid directory) const {
    if (table_ == nullptr) return;
    for (const PartitionRef& partition : table_->all()) {
      if (partition->directory() == directory) partition->fail();
    }
  }

  // Tells fetch sessions that retention has deleted records.
  void log_start_moved(const log::TopicPartition& name) const {
    if (table_ == nullptr) return;
    if (const PartitionRef& partition = table_->find(name.topic, name.partition.value())) {
      partition->notify();
      partition->retention_applied();
    }
  }

  // Set with tiered storage. Starts to record the partition's `unrecorded_deletion`. Never waits.
  std::function<void(const PartitionRef&)> record_deletion;

 private:
  std::unique_ptr<PartitionTable> table_;
};

}  // namespace squall::broker
