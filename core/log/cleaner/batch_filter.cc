#include "core/log/cleaner/batch_filter.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/log_config.h"
#include "core/log/producers/producer_reset.h"

namespace squall::log {

void AbortedTransactions::add(std::span<const TransactionIndex::Entry> entries) {
  for (const TransactionIndex::Entry& entry : entries) by_producer_[entry.producer_id].push_back(entry);
}

const TransactionIndex::Entry* AbortedTransactions::find(const protocol::RecordBatchView& batch) const {
  if (!batch.is_transactional()) return nullptr;
  const auto entries = by_producer_.find(batch.producer_id());
  if (entries == by_producer_.end()) return nullptr;
  const auto entry = std::ranges::lower_bound(entries->second, batch.base_offset(), {}, &TransactionIndex::Entry::last_offset);
  return entry != entries->second.end() && entry->first_offset <= batch.last_offset() ? &*entry : nullptr;
}

bool BatchFilter::is_past_horizon(const protocol::RecordBatchView& batch) const {
  const auto horizon_ms = delete_horizon_ms(batch);
  return horizon_ms && *horizon_ms <= input_.now_ms;
}

bool BatchFilter::remove_or_hold(const protocol::RecordBatchView& batch, Offset offset) {
  SQUALL_ASSERT(is_past_horizon(batch), "a tombstone or marker stays until its delete horizon");
  const RemovalLimits& limits = input_.limits;
  const bool is_early_marker = batch.is_control() && delete_horizon_ms(batch) > limits.marker_horizon_ms;
  if (offset < limits.passed_end && !is_early_marker) {
    removed_end_ = offset + 1;
    return true;
  }
  reached<"cleaner: holds a tombstone or marker for another replica">();
  ++held_.count;
  held_.until = std::max({held_.until, offset + 1, is_early_marker ? limits.marker_release_end : Offset{0}});
  return false;
}

// A replica that copies the cleaned log must detect the same duplicates and fence the same epochs.
bool BatchFilter::holds_producer_state(const protocol::RecordBatchView& batch) const {
  const auto found = input_.producers.entries.find(batch.producer_id());
  if (found == input_.producers.entries.end()) return false;
  const ProducerEntry* const producer = &found->second;
  // After a truncation, any earlier batch may be among its last five.
  if (!input_.producers.is_committed(*producer, input_.high_watermark)) return true;
  if (batch.is_control()) return producer->batches().empty() && batch.producer_epoch() == producer->producer_epoch;
  return std::ranges::count(producer->batches(), batch.last_offset(), &KeptBatch::last_offset) > 0;
}

std::optional<BatchFilter::Kept> BatchFilter::filter_data(const protocol::RecordBatchView& batch, FilteredBatch& result) {
  if (batch.is_transactional()) with_data_.insert(batch.producer_id());
  if (input_.aborted.find(batch) != nullptr) {
    reached<"cleaner: removes an aborted batch">();
    return Kept{};
  }
  std::vector<StoredRecord>* const records = rewriter_.read(batch, input_.map);
  if (records == nullptr) return std::nullopt;
  result.decompressed_bytes = rewriter_.decompressed_bytes();
  const bool removes_tombstones = is_past_horizon(batch);
  const auto is_removed = [&](const StoredRecord& record) {
    if (record.offset >= input_.mapped_end) return false;
    if (!record.has_key || input_.map.find(record.key) > record.offset) return true;
    if (record.has_value || !removes_tombstones || !remove_or_hold(batch, record.offset)) return false;
    reached<"cleaner: removes an expired tombstone">();
    return true;
  };
  Kept kept;
  while (!records->empty()) {
    std::erase_if(*records, is_removed);
    kept.records = rewriter_.keep(*records);
    kept.needs_horizon = kept.needs_horizon || !std::ranges::all_of(*records, &StoredRecord::has_value);
    if (!rewriter_.read_more(input_.map)) return std::nullopt;
  }
  return kept;
}

std::optional<BatchFilter::Kept> BatchFilter::filter_marker(const protocol::RecordBatchView& batch, FilteredBatch& result) {
  const std::vector<StoredRecord>* const records = rewriter_.read(batch, input_.map);
  if (records == nullptr) return std::nullopt;
  if (records->empty()) return Kept{};
  if (std::ssize(*records) < batch.record_count()) return std::nullopt;  // a marker has one record
  const bool has_data = with_data_.erase(batch.producer_id()) > 0;
  const bool is_open_in_snapshot = open_in_snapshot_.erase(batch.producer_id()) > 0;
  if (has_data) {
    result.index_entry = input_.aborted.find(batch);
    return Kept{.records = rewriter_.keep(*records)};
  }
  if (is_past_horizon(batch) && !is_open_in_snapshot && !holds_producer_state(batch) &&
      remove_or_hold(batch, batch.last_offset())) {
    reached<"cleaner: removes an expired marker">();
    return Kept{};
  }
  return Kept{.records = rewriter_.keep(*records), .needs_horizon = true};
}

std::optional<FilteredBatch> BatchFilter::filter(const protocol::RecordBatchView& batch, bool keeps_offsets) {
  FilteredBatch result{.bytes = batch.bytes()};
  const bool starts_epoch = std::exchange(last_epoch_, batch.partition_leader_epoch()) != batch.partition_leader_epoch();
  if (is_producer_reset(batch)) return result;  // a replica that copies the cleaned log must forget the same producers
  const auto kept = batch.is_control() ? filter_marker(batch, result) : filter_data(batch, result);
  if (!kept) return std::nullopt;
  result.records_removed = batch.record_count() - kept->records.count;
  // The horizon starts in the pass that removes what the tombstones delete.
  std::optional<std::int64_t> horizon_ms;
  if (kept->needs_horizon && !delete_horizon_ms(batch) && batch.last_offset() < input_.mapped_end) {
    reached<"cleaner: sets a delete horizon">();
    horizon_ms = input_.now_ms + std::min(input_.delete_retention_ms, unlimited - std::max<std::int64_t>(input_.now_ms, 0));
  }
  if (kept->records.empty() && !holds_producer_state(batch)) {
    result.bytes = keeps_offsets || starts_epoch ? rewriter_.placeholder(batch) : ByteView{};
    result.is_changed = !std::ranges::equal(result.bytes, batch.bytes());
  } else if (result.records_removed > 0 || horizon_ms) {
    if (kept->records.empty()) reached<"cleaner: keeps an empty batch for its producer">();
    result.bytes = rewriter_.with_records(batch, kept->records, horizon_ms);
    result.is_changed = true;
    if (batch.codec() == protocol::Codec::none) return result;
    result.compressed_bytes = kept->records.bytes;
  }
  return result;
}

}  // namespace squall::log
