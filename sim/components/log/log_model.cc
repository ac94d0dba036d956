#include "sim/components/log/log_model.h"

#include <algorithm>

namespace squall::components::log_search {

bool Batch::is_abort_marker() const { return writer.is_marker && !records.empty() && records[0].key == std::string(4, '\0'); }

const Record* Batch::record_at(std::int64_t offset) const {
  const auto found = std::ranges::find(records, offset, &Record::offset);
  return found == records.end() ? nullptr : &*found;
}

std::span<const Batch> batches_from(std::span<const Batch> batches, std::int64_t offset) {
  return {std::ranges::lower_bound(batches, offset, {}, &Batch::last), batches.end()};
}

void LogModel::append(Batch batch, bool sets_producer_state) {
  const Writer& writer = batch.writer;
  start_epoch(batch.leader_epoch, batch.base);
  if (sets_producer_state) producer_writes[writer.producer].push_back(batch.base);
  if (writer.is_marker) {
    for (Transaction& open : transactions) {
      if (open.producer != writer.producer || open.marker != never) continue;
      open.marker = batch.base;
      open.is_aborted = batch.is_abort_marker();
    }
  } else if (writer.is_transactional && transaction_at(writer.producer, batch.base) == nullptr) {
    transactions.push_back({writer.producer, batch.base});
  }
  end = batch.last + 1;
  batches.push_back(std::move(batch));
}

void LogModel::start_epoch(std::int32_t epoch, std::int64_t offset) {
  if (!epochs.empty() && epochs.back().first == epoch) return;
  if (!epochs.empty() && epochs.back().second == offset) epochs.pop_back();
  epochs.emplace_back(epoch, offset);
}

void LogModel::truncate(std::int64_t offset) {
  batches.resize(batches.size() - from(offset).size());
  std::erase_if(epochs, [&](const EpochOffset& epoch) { return epoch.second >= offset; });
  std::erase_if(transactions, [&](const Transaction& transaction) { return transaction.first >= offset; });
  for (Transaction& transaction : transactions) {
    if (transaction.marker < offset) continue;
    transaction = {
        .producer = transaction.producer, .first = transaction.first, .is_reopened = transaction.first < cleaned_end};
  }
  for (auto& [producer, writes] : producer_writes) writes.erase(std::ranges::lower_bound(writes, offset), writes.end());
  if (offset < end) reload_producers();
  for (std::int64_t* bound :
       {&start, &end, &high_watermark, &stored_high_watermark.least, &stored_high_watermark.most, &durable_end, &cleaned_end})
    *bound = std::min(*bound, offset);
}

void LogModel::advance_start(std::int64_t offset) {
  start = offset;
  high_watermark = std::max(high_watermark, start);
  while (epochs.size() > 1 && epochs[1].second <= start) epochs.erase(epochs.begin());
  if (!epochs.empty()) epochs[0].second = std::max(epochs[0].second, start);
}

void LogModel::start_over(std::int64_t offset) {
  truncate(0);
  start = end = high_watermark = offset;
}

void LogModel::reload_producers() {
  for (Transaction& transaction : transactions)
    transaction.was_cleanable = transaction.marker != never && transaction.first < cleaned_end;
}

std::int64_t LogModel::round_down(std::int64_t offset) const {
  const auto rest = from(offset);
  return rest.empty() ? offset : std::min(offset, rest[0].base);
}

const Transaction* LogModel::transaction_at(std::int64_t producer, std::int64_t offset) const {
  for (const Transaction& one : transactions) {
    if (one.producer == producer && one.first <= offset && offset <= one.marker) return &one;
  }
  return nullptr;
}

bool LogModel::is_aborted(const Batch& batch) const {
  if (!batch.writer.is_transactional || batch.writer.is_marker) return false;
  const Transaction* const transaction = transaction_at(batch.writer.producer, batch.base);
  return transaction != nullptr && transaction->is_aborted;
}

// A transaction is unstable until its marker is committed. A restart can lower the high watermark to below a marker that the
// cleaner has acted on. That marker was committed, so its transaction may stay stable.
Range LogModel::last_stable() const {
  Range stable{high_watermark, high_watermark};
  for (const Transaction& transaction : transactions) {
    if (transaction.marker < high_watermark) continue;
    const std::int64_t first = std::max(transaction.first, start);
    stable.least = std::min(stable.least, first);
    if (transaction.was_cleanable) continue;
    if (!transaction.is_reopened) {
      stable.most = std::min(stable.most, first);
      continue;
    }
    // A crash during a truncation can remove a marker after the cleaner has removed the records that it aborted.
    const auto rest = from(transaction.first);
    const auto kept = std::ranges::find_if(rest, [&](const Batch& batch) {
      return batch.writer.is_transactional && !batch.writer.is_marker && batch.writer.producer == transaction.producer;
    });
    if (transaction.first < start) stable.most = std::min(stable.most, first);
    if (kept != rest.end() && kept->base < transaction.marker) stable.most = std::min(stable.most, std::max(kept->base, start));
  }
  return stable;
}

std::int32_t LogModel::latest_epoch() const {
  return std::max(epochs.empty() ? 0 : epochs.back().first, batches.empty() ? 0 : batches.back().leader_epoch);
}

// KIP-101 and KIP-279.
EpochOffset LogModel::end_of_epoch(std::int32_t epoch) const {
  std::int32_t floor = epoch;
  for (const auto& [known, first] : epochs) {
    if (known > epoch) return {floor, first};
    floor = known;
  }
  return !epochs.empty() && floor == epoch ? EpochOffset{epoch, end} : EpochOffset{-1, -1};
}

std::int64_t LogModel::offset_for_timestamp(std::int64_t timestamp_ms, std::int64_t first, std::int64_t bound) const {
  for (const Batch& batch : from(first)) {
    if (batch.max_timestamp_ms < timestamp_ms) continue;
    for (const Record& record : batch.records) {
      if (record.offset >= first && record.offset < bound && record.timestamp_ms >= timestamp_ms) return record.offset;
    }
  }
  return never;
}

std::int64_t LogModel::offset_of_max_timestamp(std::int64_t first) const {
  std::int64_t newest_ms = 0;
  for (const Batch& batch : from(first)) {
    for (const Record& record : batch.records) newest_ms = std::max(newest_ms, record.offset < first ? 0 : record.timestamp_ms);
  }
  return offset_for_timestamp(newest_ms, first, end);
}

// A prefix of committed segments must go if one rule covers all of it. It may go if some rule covers each segment.
Range LogModel::retained_from(std::span<const std::int64_t> segment_bases, Retention retention, Range now_ms) const {
  std::int64_t bytes_left = 0;
  for (const Batch& batch : batches) bytes_left += std::ssize(batch.bytes);
  Range kept{segment_bases[0], segment_bases[0]};
  bool are_all_old = true;
  for (std::size_t at = 0; at < segment_bases.size(); ++at) {
    const bool is_active = at + 1 == segment_bases.size();
    const std::int64_t next = is_active ? end : segment_bases[at + 1];
    std::int64_t newest_ms = -1;
    std::int64_t written_ms = 0;  // a segment without timestamps is as old as its file, which is no older than this
    for (const Batch& batch : from(segment_bases[at])) {
      if (batch.base >= next) break;
      bytes_left -= std::ssize(batch.bytes);
      newest_ms = std::max(newest_ms, batch.max_timestamp_ms);
      written_ms = batch.written_ms;
    }
    const bool is_surplus = (!is_active && next <= start) || (retention.bytes >= 0 && bytes_left >= retention.bytes);
    const bool may_be_old = retention.ms >= 0 && now_ms.most - (newest_ms < 0 ? written_ms : newest_ms) > retention.ms;
    if (next > high_watermark || !(is_surplus || may_be_old)) break;
    are_all_old = are_all_old && may_be_old && newest_ms >= 0 && now_ms.least - newest_ms > retention.ms;
    kept = {is_surplus || are_all_old ? next : kept.least, next};
  }
  return kept;
}

}  // namespace squall::components::log_search
