#include "harness/model/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <tuple>

namespace squall::scenarios {

std::string PartitionHistory::name() const { return fmt::format("{}/{}", topic_, partition_); }

PartitionHistory::Sender& PartitionHistory::sender(ClientId client) {
  if (find_sender(client) == nullptr) {
    const auto at = std::ranges::lower_bound(senders_, client, {}, &Sender::client);
    found_ = static_cast<std::size_t>(at - senders_.begin());
    senders_.insert(at, Sender{.client = client});
  }
  return senders_[found_];
}

std::uint64_t PartitionHistory::next_sequence(ClientId client, std::int64_t timestamp_ms) {
  Sender& from = sender(client);
  if (keeps_timestamps_) from.sent_ms.set(from.sent, from.sent + 1, {timestamp_ms});
  return static_cast<std::uint64_t>(from.sent++);
}

void PartitionHistory::set_idempotent(ClientId client) { sender(client).idempotent = true; }

void PartitionHistory::note(std::int64_t offset, ClientId client, std::uint64_t sequence, std::uint8_t flag,
                            std::int64_t count) {
  if (count <= 0) return;
  const auto first = static_cast<std::int64_t>(sequence);
  end_ = std::max(end_, offset + count);
  origins_.set(offset, offset + count, {first - offset, client});
  if ((flag & Slot::acknowledged) != 0) acknowledged_.set(offset, offset + count, true);
  if ((flag & Slot::read) != 0) read_.set(offset, offset + count, true);
  if ((flag & Slot::swept) != 0) swept_.set(offset, offset + count, true);
  RunMap<Distance>& seen = sender(client).seen_at;
  for (std::int64_t from = first, to = 0; from < first + count; from = to) {
    to = std::min(seen.run_end(from), first + count);
    if (seen.at(from) == Distance{}) seen.set(from, to, {offset - first});
  }
}

void PartitionHistory::note_preload(const PreloadedRecords& records, Instant at) {
  SQUALL_ASSERT(end_ == 0, "only an empty partition is preloaded");
  preload_ = records;
  sender(preload_client).sent = records.end();
  note(0, preload_client, 0, Slot::acknowledged, records.end());
  note_acknowledged_until(at, records.end());
}

void PartitionHistory::note_verified_preload(std::int64_t from, std::int64_t to) {
  // The final read decides about an offset that another record has had.
  for (std::int64_t offset = from; offset < to; offset = slot_run_end(offset)) {
    if (slot(offset).known() && slot(offset).client != preload_client) to = offset;
  }
  note(from, preload_client, static_cast<std::uint64_t>(from), Slot::swept, to - from);
  verified_preload_end_ = to;
}

std::int64_t PartitionHistory::acknowledged_until(Instant at) const {
  std::int64_t end = 0;
  for (const auto& [time, until] : acknowledgements_) {
    if (time <= at) end = std::max(end, until);
  }
  return end;
}

void PartitionHistory::excuse(std::int64_t floor, Instant until) {
  floor_ = std::min(floor_, floor);
  std::erase_if(excuses_, [&](const Excuse& one) { return one.floor >= floor && one.until <= until; });
  excuses_.push_back({floor, until});
  ++generation_;
  excuse_order();
  std::vector<std::tuple<ClientId, std::int64_t, std::int64_t>> forgotten;
  const std::int64_t kept = floor < 0 ? end_ : std::min(floor, end_);
  for (std::int64_t from = kept, to = 0; from < end_; from = to) {
    to = slot_run_end(from);
    const Slot first = slot(from);
    if (!first.known()) continue;
    excused_records_ += static_cast<std::uint64_t>(to - from);
    const auto sequence = static_cast<std::int64_t>(first.sequence);
    forgotten.push_back({first.client, sequence, sequence + to - from});
  }
  // From the end, where a change costs least.
  for (const auto& [client, from, to] : forgotten | std::views::reverse) sender(client).seen_at.set(from, to, {});
  end_ = kept;
  if (compacted_keys_ && floor >= 0 && floor != INT64_MAX) compacted_keys_->forget_from(floor);
  origins_.clear_from(kept);
  for (RunMap<bool>* const flags : {&acknowledged_, &read_, &swept_}) flags->clear_from(kept);
  for (auto& [time, end] : acknowledgements_) end = std::min(end, floor);
}

void PartitionHistory::end_excuse(Instant now) {
  if (std::ranges::count(excuses_, end_of_time, &Excuse::until) == 0) return;
  for (Excuse& one : excuses_) one.until = std::min(one.until, now);
  excuse_order();
}

Instant PartitionHistory::excused_until() const {
  Instant until{};
  for (const Excuse& one : excuses_) {
    if (one.floor != INT64_MAX) until = std::max(until, one.until);
  }
  return until;
}

void PartitionHistory::note_truncation(std::int64_t end) {
  if (end > highest_log_start_ || end <= producers_unknown_below_) return;
  producers_unknown_below_ = end;
  excuse_order();
}

void PartitionHistory::note_unfenced_producer_id(ClientId client) {
  Sender& from = sender(client);
  for (std::int64_t first = 0, end = 0; first < from.sent; first = end) {
    end = std::min(from.seen_at.run_end(first), from.sent);
    if (from.seen_at.at(first) == Distance{}) from.unfenced.set(first, end, true);
  }
}

void PartitionHistory::excuse_order() {
  for (Sender& one : senders_) one.unordered_below = static_cast<std::uint64_t>(one.sent);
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
  WaiverRecord& loss = ledger.open(rule, history.subject(offsets), std::move(cause));
  if (std::ranges::count(history.losses_, &loss) == 0) {
    loss.until = until;
    history.losses_.push_back(&loss);
  }
  if (offsets.to == INT64_MAX) history.excuse(offsets.from, until);
  for (const LossObserver& observer : loss_observers_) observer(id, loss);
  return loss;
}

void History::end_loss(PartitionId id, Instant now, const WaiverRecord* only) {
  if (only == nullptr) partition(id).end_excuse(now);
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
