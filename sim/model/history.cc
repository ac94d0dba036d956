#include "sim/model/history.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::scenarios {

std::string PartitionHistory::name() const { return fmt::format("{}/{}", topic_, partition_); }

std::uint64_t PartitionHistory::next_sequence(ClientId client, std::int64_t timestamp_ms) {
  SentRecords& from = records().sender(client);
  if (keeps_timestamps_) from.timestamps.set(from.count, from.count + 1, {timestamp_ms});
  return static_cast<std::uint64_t>(from.count++);
}

void PartitionHistory::note(std::int64_t offset, ClientId client, std::uint64_t sequence, std::uint8_t flag,
                            std::int64_t count) {
  if (count <= 0) return;
  const auto first = static_cast<std::int64_t>(sequence);
  end_ = std::max(end_, offset + count);
  Slots& slots = slots_.change();
  slots.origins.set(offset, offset + count, {first - offset, client});
  if ((flag & Slot::acknowledged) != 0) slots.acknowledged.set(offset, offset + count, true);
  if ((flag & Slot::read) != 0) slots.read.set(offset, offset + count, true);
  if ((flag & Slot::swept) != 0) slots.swept.set(offset, offset + count, true);
}

void PartitionHistory::note_preload(const PreloadedRecords& records, Instant at) {
  SQUALL_ASSERT(end_ == 0, "only an empty partition is preloaded");
  preload_.change() = records;
  created_records().sender(preload_client).count = records.end();
  note(0, preload_client, 0, Slot::acknowledged, records.end());
  note_acknowledged_until(at, records.end());
}

void PartitionHistory::note_verified_preload(std::int64_t from, std::int64_t to) {
  records().sender(preload_client).in_final_read.set(from, to, true);
  // The final read decides about an offset that another record has had.
  for (std::int64_t offset = from; offset < to; offset = slot_run_end(offset)) {
    if (slot(offset).known() && slot(offset).client != preload_client) to = offset;
  }
  note(from, preload_client, static_cast<std::uint64_t>(from), Slot::swept, to - from);
}

std::int64_t PartitionHistory::acknowledged_until(Instant at) const {
  std::int64_t end = 0;
  for (const auto& [time, until] : acknowledgements_) {
    if (time <= at) end = std::max(end, until);
  }
  return end;
}

// The records at `offsets` are no longer guaranteed. Call it before their waiver is in `losses_`.
void PartitionHistory::release(SubjectRange offsets) {
  const std::int64_t end = std::min(offsets.to, end_);
  for (std::int64_t from = first_readable(offsets.from), to = 0; from < end; from = first_readable(to)) {
    to = std::min(slots_->acknowledged.run_end(from), end);
    for (const WaiverRecord* loss : losses_) {
      if (loss->scope.offsets.from > from) to = std::min(to, loss->scope.offsets.from);
    }
    if (slots_->acknowledged.at(from)) excused_records_ += static_cast<std::uint64_t>(to - from);
  }
  if (offsets.to != INT64_MAX) return;
  floor_ = std::min(floor_, offsets.from);
  end_ = std::min(end_, offsets.from);
  if (compacted_keys_) compacted_keys_->forget_from(offsets.from);
  Slots& slots = slots_.change();
  slots.origins.clear_from(end_);
  for (RunMap<bool>* const flags : {&slots.acknowledged, &slots.read, &slots.swept}) flags->clear_from(end_);
  for (auto& [time, until] : acknowledgements_) until = std::min(until, offsets.from);
}

std::int64_t PartitionHistory::lost_from(Instant begun) const {
  std::int64_t floor = INT64_MAX;
  for (const WaiverRecord* loss : losses_) {
    if (loss->scope.offsets.to == INT64_MAX && begun < loss->until) floor = std::min(floor, loss->scope.offsets.from);
  }
  return floor;
}

std::int64_t PartitionHistory::first_readable(std::int64_t offset, const WaiverRule* only) const {
  for (const WaiverRecord* loss : losses_) {
    if (only != nullptr && loss->rule != only) continue;
    const auto [from, to] = loss->scope.offsets;
    if (to != INT64_MAX && loss->until == end_of_time && from <= offset && offset < to) return first_readable(to, only);
  }
  return offset;
}

Instant PartitionHistory::excused_until() const {
  Instant until{};
  for (const WaiverRecord* loss : losses_) {
    if (loss->scope.offsets.to == INT64_MAX) until = std::max(until, loss->until);
  }
  return until;
}

std::string describe(const PartitionHistory& partition, ClientId client, std::uint64_t sequence, std::int64_t offset) {
  if (partition.is_preloader(client)) return fmt::format("a preloaded record (offset {} of {})", sequence, partition.name());
  if (offset < 0) return fmt::format("record {} of client {} ({})", sequence, client + 1, partition.name());
  return fmt::format("record {} of client {} (offset {} of {})", sequence, client + 1, offset, partition.name());
}

WaiverRecord& History::permit_loss(WaiverLedger& ledger, const WaiverRule& rule, PartitionId id, SubjectRange offsets,
                                   WaiverCause cause, Instant until) {
  SQUALL_ASSERT(offsets.from >= 0 && offsets.from < offsets.to, "a permitted loss covers some offset");
  PartitionHistory& history = partition(id);
  history.release(offsets);
  WaiverRecord& loss = ledger.open(rule, history.subject(offsets), std::move(cause));
  if (std::ranges::count(history.losses_, &loss) == 0) {
    loss.until = until;
    history.losses_.push_back(&loss);
  }
  for (const LossObserver& observer : loss_observers_) observer(id, loss);
  return loss;
}

void History::end_loss(PartitionId id, Instant now, const WaiverRecord* only) {
  for (WaiverRecord* const loss : partition(id).losses_) {
    if (loss->until <= now || (only != nullptr ? loss != only : loss->scope.offsets.to != INT64_MAX)) continue;
    loss->until = now;
    for (const LossObserver& observer : loss_observers_) observer(id, *loss);
  }
}

PartitionId History::partition_id(std::string_view topic, std::int32_t partition) {
  const std::string name{topic};
  if (const auto& known = ids_.get(name, PartitionIndex{partition})) return *known;
  const auto id = static_cast<PartitionId>(partitions_.size());
  partitions_.push_back(std::make_unique<PartitionHistory>(name, partition));
  ids_.set(name, PartitionIndex{partition}, id);
  return id;
}

Instant History::group_intact_since(std::string_view group) const {
  const auto stored = groups_.find(group);
  const auto deleted = deleted_groups_.find(group);
  return std::max(stored == groups_.end() ? Instant{} : partitions_[stored->second]->excused_until(),
                  deleted == deleted_groups_.end() ? Instant{} : deleted->second);
}

const PartitionHistory* History::find(std::string_view topic, std::int32_t partition) const {
  const auto& id = ids_.get(std::string{topic}, PartitionIndex{partition});
  return id ? partitions_[*id].get() : nullptr;
}

}  // namespace squall::scenarios
