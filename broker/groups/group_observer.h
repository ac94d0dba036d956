// Lets a test harness observe the group coordinators of a broker. `squall-broker` has no observer.
//
// No method may wait or change the broker. References are valid only during the call, unless stated otherwise.
#pragma once

#include <memory>

#include "broker/groups/core/group_step.h"
#include "core/protocol/error_code.h"
#include "core/protocol/record.h"
#include "core/protocol/record_batch.h"

namespace squall::broker {

class Partition;
class PartitionTable;

// Observes one shard, which exists for one leadership of one partition of `__consumer_offsets`.
class GroupShardObserver {
 public:
  virtual ~GroupShardObserver() = default;

  virtual void load_began() = 0;
  virtual void replayed(const protocol::RecordBatchView& batch, const protocol::RecordView& record) = 0;
  // The shard is about to run the timers that are due, if any.
  virtual void timers_checked(const GroupMoment& at) = 0;
  // Called before the effects are carried out.
  virtual void stepped(const GroupStep& step) = 0;
  // The shard returns the state machine's response, or an `error` of its own. `id` is 0 if the request was not admitted.
  virtual void responded(GroupRequestId id, protocol::ErrorCode error) = 0;
  // The state machine is destroyed, and its pending requests fail.
  virtual void discarded() = 0;
  // The shard's fiber exits.
  virtual void ended() = 0;
};

class GroupObserver {
 public:
  // `partition` and `config` outlive the result.
  [[nodiscard]] virtual std::unique_ptr<GroupShardObserver> shard_created(const Partition& partition,
                                                                          const GroupConfig& config) = 0;
  // Shards have been started and stopped to match the leaderships in `partitions`.
  virtual void leaderships_applied(const PartitionTable& partitions) = 0;
  // The broker has applied metadata that changes topics.
  virtual void topics_changed() = 0;
  // The broker shuts down, and coordinates nothing from now on.
  virtual void stopping() = 0;

 protected:
  ~GroupObserver() = default;
};

}  // namespace squall::broker
