// The producer reset: a control batch that makes a log forget its producers. It separates the batches of a mirror's source from
// those of this cluster, which hands out the same producer ids. Consumers skip it like any control batch; compaction keeps it.
//
// Its header identifies it, so that a replay reads no record: no producer id, but the highest producer epoch.
#pragma once

#include <cstdint>
#include <limits>

#include "core/log/segment/batch_info.h"
#include "core/protocol/record_batch_builder.h"

namespace squall::log {

inline constexpr ProducerEpoch producer_reset_epoch{std::numeric_limits<std::int16_t>::max()};
// The type in its record's key, "SQ". Kafka's types are small numbers.
inline constexpr std::int16_t producer_reset_control_type = 0x5351;

[[nodiscard]] inline bool is_producer_reset(const BatchInfo& batch) {
  return batch.control && batch.producer_id == no_producer && batch.producer_epoch == producer_reset_epoch;
}
[[nodiscard]] inline bool is_producer_reset(const protocol::RecordBatchView& batch) {
  return is_producer_reset(describe(batch, 0));
}

// The bytes belong to `builder`.
[[nodiscard]] inline MutableBytes build_producer_reset(protocol::RecordBatchBuilder& builder, std::int64_t now_ms) {
  builder.start({.control = true, .producer_epoch = producer_reset_epoch});
  builder.append_control(now_ms, protocol::ControlType{producer_reset_control_type}, {});
  return builder.finish();
}

}  // namespace squall::log
