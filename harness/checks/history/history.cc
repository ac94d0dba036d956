#include "harness/checks/history/history.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::scenarios {

std::string PartitionHistory::name() const { return fmt::format("{}/{}", topic_, partition_); }

PartitionHistory::Sender& PartitionHistory::sender(ClientId client) {
  if (find_sender(client) == nullptr) {
    const auto at = std::ranges::lower_bound(senders_, client, {}, &Sender::client);
    found_ = static_cast<std::size_t>(at - senders_.begin());
    senders_.insert(at, Sender{.client = client, .seen_at = {}, .sent_ms = {}});
  }
  return senders_[found_];
}

std::uint64_t PartitionHistory::next_sequence(ClientId client, std::int64_t timestamp_ms) {
  Sender& from = sender(client);
  from.seen_at.push_back(-1);
  from.sent_ms.push_back(timestamp_ms);
  return from.seen_at.size() - 1;
}

void PartitionHistory::set_idempotent(ClientId client) { sender(client).idempotent = true; }

void PartitionHistory::note(std::int64_t offset, ClientId client, std::uint64_t sequence, std::uint8_t flag) {
  const auto at = static_cast<std::size_t>(offset);
  if (at >= slots_.size()) slots_.resize(at + 1);
  Slot& slot = slots_[at];
  slot.client = client;
  slot.sequence = sequence;
  slot.flags = static_cast<std::uint8_t>(slot.flags | flag);
  if (std::int64_t& seen = sender(client).seen_at[sequence]; seen < 0) seen = offset;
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
  const auto from = static_cast<std::size_t>(floor);
  for (std::size_t at = from; at < slots_.size(); ++at) {
    if (!slots_[at].known()) continue;
    ++excused_records_;
    sender(slots_[at].client).seen_at[slots_[at].sequence] = -1;
  }
  if (from < slots_.size()) slots_.resize(from);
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
  for (std::uint64_t sequence = 0; sequence < from.seen_at.size(); ++sequence) {
    if (from.seen_at[sequence] < 0) from.unfenced.insert(sequence);
  }
}

void PartitionHistory::excuse_order() {
  for (Sender& one : senders_) one.unordered_below = one.seen_at.size();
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
