#include "sim/components/log/log_reader.h"

#include <algorithm>

#include "core/log/cleaner/consumer_read.h"

namespace squall::components::log_search {

std::vector<Batch> LogReader::decode(ByteView bytes) {
  constexpr unsigned encoding_bits = 0x0f;
  constexpr unsigned delete_horizon_bit = 0x40;
  const auto text = [](protocol::NullableBytes field) {
    return field ? std::optional<std::string>{as_text(*field)} : std::nullopt;
  };
  std::vector<Batch> batches;
  ByteBuffer scratch;
  protocol::BatchCursor cursor{bytes};
  for (protocol::RecordBatchView view; cursor.next(view);) {
    const std::int64_t base = view.base_offset().value();
    if (const auto known = model.from(base); !known.empty() && known[0].bytes == as_text(view.bytes())) {
      batches.push_back(known[0]);
      continue;
    }
    if (!run.expect(view.validate().has_value(), "corrupt-batch", "batch {} is corrupt", base)) break;
    Batch batch{.base = base,
                .last = view.last_offset().value(),
                .leader_epoch = view.partition_leader_epoch().value(),
                .writer = {view.producer_id().value(), view.producer_epoch().value(), view.base_sequence(),
                           view.is_transactional(), view.is_control()},
                .encoding = static_cast<std::int32_t>(view.attributes() & encoding_bits),
                .max_timestamp_ms = view.max_timestamp_ms(),
                .delete_horizon_ms = (view.attributes() & delete_horizon_bit) != 0 ? view.base_timestamp_ms() : never,
                .bytes = std::string{as_text(view.bytes())}};
    auto records = protocol::RecordReader::open(view, compressor, scratch, std::size_t{1} << 20U);
    for (protocol::RecordView record; records && records->next(record);) {
      batch.records.push_back({record.offset.value(), record.timestamp_ms, text(record.key), text(record.value),
                               std::string{as_text(record.header_bytes)}});
    }
    run.expect(records && !records->failed(), "corrupt-batch", "the records of batch {} are corrupt", base);
    batches.push_back(std::move(batch));
  }
  return batches;
}

Offset LogReader::bound_of(Isolation isolation) const {
  if (isolation == Isolation::log_end) return server.log_end_offset();
  return isolation == Isolation::high_watermark ? server.high_watermark() : server.last_stable_offset();
}

std::vector<Batch> LogReader::receive(const log::FileRange& range) {
  ByteBuffer bytes;
  if (range.memory != nullptr) {
    for (const log::MemoryPiece& piece : *range.memory) bytes.insert(bytes.end(), piece.bytes.begin(), piece.bytes.end());
  } else if (range.bytes > 0) {
    bytes.resize(range.bytes);
    const auto read = runtime::pread_full(*range.file, bytes, range.position);
    if (!read) on_error(log::LogError::storage_error);
    bytes.resize(read.value_or(0));
  }
  return decode(bytes);
}

// A read_committed consumer drops a producer's batches from a listed offset up to its next abort marker (KIP-98).
void LogReader::check_aborted(std::span<const Batch> batches, std::vector<log::AbortedTransaction> aborted) {
  std::set<std::int64_t> dropping;
  std::ranges::sort(aborted, std::ranges::greater{}, &log::AbortedTransaction::first_offset);
  for (const Batch& batch : batches) {
    for (; !aborted.empty() && aborted.back().first_offset.value() <= batch.last; aborted.pop_back())
      dropping.insert(aborted.back().producer_id.value());
    if (batch.is_abort_marker()) dropping.erase(batch.writer.producer);
    if (batch.writer.is_marker || batch.records.empty()) continue;
    const bool drops = dropping.contains(batch.writer.producer);
    run.expect(drops == model.is_aborted(batch), "aborted-transactions", "a read_committed consumer {} batch {}",
               drops ? "drops committed" : "receives aborted", batch.base);
  }
}

std::optional<std::size_t> LogReader::fetch(std::int64_t from, Isolation isolation, std::int64_t max_bytes,
                                            bool min_one_batch) {
  const bool is_consumer = isolation != Isolation::log_end;
  const log::ReadLimits limits{static_cast<std::uint64_t>(max_bytes), bound_of(isolation), min_one_batch};
  const auto read =
      is_consumer ? log::read_for_consumer(server, Offset{from}, limits, own_start) : server.read(Offset{from}, limits);
  const bool is_rejected = !read && read.error() == log::LogError::offset_out_of_range;
  if (!is_rejected && !succeeded(read)) return std::nullopt;
  run.expect_equal(is_rejected, from < model.start || from > model.end, "fetch-range", "OFFSET_OUT_OF_RANGE");
  if (is_rejected) return std::nullopt;
  run.expect(read->log_start_offset.value() == model.start && read->high_watermark.value() == model.high_watermark &&
                 read->last_stable_offset == server.last_stable_offset(),
             "fetch-offsets", "a fetch reports other offsets than the log has");

  const std::vector<Batch> batches = receive(read->range);
  std::span<const Batch> due = model.from(from);
  due = due.first(due.size() - batches_from(due, limits.upper_bound.value()).size());
  // Unlike Kafka, Squall sends a consumer no empty batch but the last (docs/internals/compaction.md).
  const auto skip_empty = [&] {
    while (is_consumer && due.size() > 1 && due[0].records.empty()) due = due.subspan(1);
  };
  skip_empty();
  const std::int64_t first_bytes = due.empty() ? 0 : std::ssize(due[0].bytes);
  const std::int64_t room = min_one_batch ? std::max(max_bytes, first_bytes) : max_bytes;
  run.expect(std::cmp_less_equal(read->range.bytes, room), "fetch-size", "a fetch at {} returns {} bytes, and the limit is {}",
             from, read->range.bytes, room);
  run.expect(!batches.empty() || due.empty() || first_bytes > room, "fetch-stalls", "a fetch at {} returns no batch", from);
  for (const Batch& batch : batches) {
    if (!run.expect(!due.empty() && due[0].bytes == batch.bytes, "fetch-content",
                    "a fetch at {} below {} returns batch {}, which is not the model's next one", from,
                    limits.upper_bound.value(), batch.base))
      break;
    due = due.subspan(1);
    skip_empty();
  }
  if (isolation == Isolation::last_stable && !batches.empty()) {
    const auto aborted = server.aborted_transactions(Offset{from}, read->range_bound);
    if (succeeded(aborted)) check_aborted(batches, *aborted);
  }
  return batches.size();
}

std::int64_t LogReader::checked_offset(const std::optional<log::TimestampOffset>& found) {
  if (!found) return never;
  const std::int64_t offset = found->offset.value();
  const auto rest = model.from(offset);
  const Record* const record = rest.empty() ? nullptr : rest[0].record_at(offset);
  run.expect(
      record != nullptr && record->timestamp_ms == found->timestamp_ms && rest[0].leader_epoch == found->leader_epoch.value(),
      "timestamp-lookup", "no record has offset {}, timestamp {} and epoch {}", offset, found->timestamp_ms,
      found->leader_epoch.value());
  return offset;
}

void LogReader::find_timestamp(std::int64_t timestamp_ms, Isolation isolation) {
  timestamp_ms = std::max<std::int64_t>(timestamp_ms, 0);
  const std::int64_t expected = model.offset_for_timestamp(timestamp_ms, model.start, bound_of(isolation).value());
  const auto found = server.offset_for_timestamp(timestamp_ms, bound_of(isolation));
  if (succeeded(found)) run.expect_equal(checked_offset(*found), expected, "timestamp-lookup", "the offset for a timestamp");
}

// KIP-734. Kafka searches whole segments, so it may return a record below the log start.
void LogReader::find_max_timestamp() {
  const auto found = server.offset_of_max_timestamp();
  if (!succeeded(found)) return;
  const std::int64_t offset = checked_offset(*found);
  run.expect_equal(offset, model.offset_of_max_timestamp(offset < model.start ? 0 : model.start), "max-timestamp",
                   "the offset of the largest timestamp");
}

void LogReader::compare_epochs() {
  const std::int32_t latest = model.latest_epoch();
  for (std::int32_t epoch = std::max(model.epochs.empty() ? latest : model.epochs[0].first - 1, 0); epoch <= latest + 1;
       ++epoch) {
    const log::EpochEnd found = server.end_offset_for_epoch(LeaderEpoch{epoch});
    const auto [floor, end] = model.end_of_epoch(epoch);
    run.expect(found.epoch.value() == floor && found.end_offset.value() == end, "epoch-end",
               "the end of epoch {}: the server has offset {} of epoch {}, and the model offset {} of epoch {}", epoch,
               found.end_offset.value(), found.epoch.value(), end, floor);
  }
}

void LogReader::read_all(std::int64_t max_bytes) {
  for (const Batch& batch : model.from(model.start)) {
    fetch(batch.last, Isolation::log_end, 0, true);
    fetch(std::max(batch.base, model.start), Isolation::last_stable, max_bytes, true);
    find_timestamp(batch.max_timestamp_ms, Isolation::log_end);
  }
  find_max_timestamp();
}

std::int64_t LogReader::read_concurrently(std::int64_t from, ConcurrentReads& reads) {
  const Offset bound = server.last_stable_offset();
  const std::uint64_t swaps = server.swap_count();
  const auto read = log::read_for_consumer(server, Offset{from}, {300, bound, true}, own_start);
  if ((!read && read.error() == log::LogError::offset_out_of_range) || !succeeded(read) || read->range.bytes == 0)
    return server.log_start_offset().value();
  const auto aborted = server.aborted_transactions(Offset{from}, read->range_bound);
  // The broker repeats a fetch whose two parts may not match.
  const bool is_consistent = swaps == server.swap_count() && from >= server.log_start_offset().value();
  const std::vector<Batch> batches = receive(read->range);
  if (!succeeded(aborted) || batches.empty()) return from;
  if (is_consistent) check_aborted(batches, *aborted);
  ConcurrentReads::Fetch seen{{from, batches.back().last + 1}};
  for (const Batch& batch : batches) {
    const auto known = model.from(batch.base);
    for (const Record& record : batch.records) {
      run.expect(record.offset < bound.value() && !known.empty() && std::ranges::count(known[0].records, record) == 1,
                 "fetch-content", "a concurrent fetch returns a wrong or unstable record {}", record.offset);
      seen.offsets.insert(record.offset);
    }
  }
  reads.fetches.push_back(std::move(seen));
  const std::int64_t timestamp_ms = std::max<std::int64_t>(batches.back().max_timestamp_ms, 0);
  const auto found = server.offset_for_timestamp(timestamp_ms, bound);
  if (succeeded(found)) reads.lookups.push_back({timestamp_ms, bound.value(), checked_offset(*found)});
  return batches.back().last + 1;
}

void LogReader::check_complete(const ConcurrentReads& reads) {
  for (const auto& [covered, offsets] : reads.fetches) {
    for (const Batch& batch : model.from(std::max(covered.least, model.start))) {
      if (batch.base >= covered.most) break;
      for (const Record& record : batch.records)
        run.expect(offsets.contains(record.offset), "fetch-content", "a concurrent fetch skips record {}", record.offset);
    }
  }
  for (const auto& [timestamp_ms, bound, found] : reads.lookups) {
    const std::int64_t first = model.offset_for_timestamp(timestamp_ms, model.start, bound);
    run.expect(found <= first, "timestamp-lookup", "a concurrent lookup skips record {}", first);
  }
}

}  // namespace squall::components::log_search
