#include "sim/features/tiered/nodes/remote_copies.h"

#include <algorithm>

#include "core/log/producers/producer_reset.h"
#include "core/protocol/record_batch.h"
#include "sim/model/content/stored_batch_walk.h"

namespace squall::scenarios {

std::vector<RemoteBatch> parse_remote_batches(const sim::Extents& bytes) {
  std::vector<RemoteBatch> batches;
  walk_stored_batches(bytes, [&batches](const protocol::RecordBatchView& batch, bool is_intact) {
    if (!is_intact) return false;
    batches.push_back({.header = {batch.base_offset(), batch.next_offset(), batch.partition_leader_epoch(), batch.crc()},
                       .bytes = static_cast<std::int64_t>(batch.size_bytes()),
                       .max_timestamp_ms = batch.max_timestamp_ms()});
    if (batch.is_control() ? !log::is_producer_reset(batch) : !batch.has_producer_id()) return true;
    batches.back().sequenced = {batch.producer_id(), {batch.producer_epoch(), batch.last_sequence(), batch.last_offset()}};
    return true;
  });
  return batches;
}

void RemoteCopies::add(Uuid segment, std::vector<RemoteBatch> batches) {
  const Offset start = batches.front().header.base;
  const Offset end = batches.back().header.end;
  by_end_[{end, segment}] = {.start = start, .batches = std::move(batches)};
}

void RemoteCopies::deletion_started(Uuid segment) {
  for (auto& [key, copy] : by_end_) {
    if (key.second == segment) copy.is_live = false;
  }
}

const RemoteBatch* RemoteCopies::find(const LogShape& log, Offset offset, Include include) const {
  for (auto next = by_end_.lower_bound({offset + 1, Uuid{}}); next != by_end_.end(); ++next) {
    const Copy& copy = next->second;
    if (copy.start > offset || (!copy.is_live && include == Include::live)) continue;
    const RemoteBatch& batch =
        *std::ranges::upper_bound(copy.batches, offset, {}, [](const RemoteBatch& one) { return one.header.end; });
    const LeaderEpoch epoch = log.epoch_before(batch.header.end);
    if (epoch == batch.header.epoch || (epoch == no_epoch && batch.header.end <= log.end)) return &batch;
  }
  return nullptr;
}

Offset RemoteCopies::copied_end(const LogShape& log, Offset from, Offset to, Include include) const {
  while (from < to) {
    const RemoteBatch* const batch = find(log, from, include);
    if (batch == nullptr) break;
    from = batch->header.end;
  }
  return from;
}

std::int64_t RemoteCopies::surplus_bytes(const LogShape& log, Offset from) const {
  std::int64_t bytes = 0;
  for (const auto& [key, copy] : by_end_) {
    if (!copy.is_live || key.first <= from) continue;
    for (const RemoteBatch& batch : copy.batches) {
      if (batch.header.end <= from || find(log, batch.header.base, Include::live) != &batch) bytes += batch.bytes;
    }
  }
  return bytes;
}

}  // namespace squall::scenarios
