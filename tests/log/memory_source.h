// Another replica for repairs, with its batches in memory.
#pragma once

#include <gtest/gtest.h>

#include <functional>

#include "core/log/damage/repair_plan.h"
#include "core/log/log_manager.h"
#include "core/protocol/record_batch.h"

namespace squall::log {

class MemorySource final : public RepairSource {
 public:
  explicit MemorySource(ByteView batches) : batches_{batches.begin(), batches.end()} {}

  std::expected<Records, RepairResult> fetch(Offset from, LeaderEpoch /*previous_epoch*/) override {
    if (on_fetch) on_fetch();
    protocol::BatchCursor cursor{batches_};
    for (protocol::RecordBatchView batch; cursor.next(batch);) {
      if (batch.last_offset() >= from) return Records{.bytes = {batch.bytes().begin(), batch.bytes().end()}};
    }
    return std::unexpected(RepairResult::peer_differs);
  }
  std::expected<Bounds, RepairResult> bounds() override {
    Bounds found;
    protocol::BatchCursor cursor{batches_};
    for (protocol::RecordBatchView batch; cursor.next(batch);) found.end = batch.next_offset();
    return found;
  }
  [[nodiscard]] RepairSources alone() const { return {&self_, 1}; }

  std::function<void()> on_fetch;

 private:
  ByteBuffer batches_;
  RepairSource* self_ = this;
};

// Repairs as an offline leader does. Returns the log, which a refill has replaced.
inline Log& repaired_log(LogManager& logs, Log& log, ByteView batches) {
  MemorySource source{batches};  // NOLINT(misc-const-correctness): the repair calls it through `alone`
  const std::shared_ptr<Log> old = log.shared_from_this();
  EXPECT_EQ(repair_log(logs, log, {.replicas = source.alone(), .is_offline = true}), RepairResult::repaired);
  return *logs.find(log.partition());
}

// Only the steps that keep the log in place.
inline RepairResult repair(Log& log, ByteView batches) {
  MemorySource source{batches};  // NOLINT(misc-const-correctness): the repair calls it through `alone`
  const RepairResult result = repair_segments(log, source.alone());
  return result == RepairResult::repaired ? repair_end(log, source.alone(), Shortfall::rejected) : result;
}

}  // namespace squall::log
