#include "sim/targets/logged_batch.h"

#include <xxhash.h>

#include <algorithm>
#include <initializer_list>

#include "core/protocol/record_batch.h"
#include "sim/model/preloaded_records.h"

namespace squall::scenarios {
namespace {

constexpr std::uint16_t delete_horizon_attribute = 0x40;
constexpr std::size_t logged_batch_bytes_max = std::size_t{256} << 20;

std::uint64_t digest_of_nullable(protocol::NullableBytes bytes) {
  return bytes ? XXH3_64bits(bytes->data(), bytes->size()) : 0;
}

std::uint64_t digest_of_fields(std::initializer_list<std::int64_t> fields) {
  return XXH3_64bits(fields.begin(), fields.size() * sizeof(std::int64_t));
}

LoggedRecord logged_record_of(const protocol::RecordView& record) {
  const std::uint64_t key = digest_of_nullable(record.key);
  const std::uint64_t content = content_digest(record);
  const std::uint64_t digest =
      digest_of_fields({record.offset.value(), record.timestamp_ms, static_cast<std::int64_t>(content)});
  return {.offset = record.offset,
          .timestamp_ms = record.timestamp_ms,
          .key = record.key ? std::optional{key} : std::nullopt,
          .digest = digest,
          .is_tombstone = !record.value,
          .content = content};
}

bool is_whole_preloaded_batch(const protocol::RecordBatchView& view, const protocol::RecordView& first) {
  return view.base_offset() + view.record_count() == view.next_offset() && first.key &&
         first.key->size() == sizeof(std::uint64_t) &&
         load_be<std::uint64_t>(first.key->data()) == preloaded_key(view.base_offset().value() / view.record_count(), 0) &&
         is_preloaded_value(first.value.value_or(ByteView{}));
}

LoggedBatch logged_batch_of(const protocol::RecordBatchView& view, PreloadDetail detail, protocol::Compressor& compressor,
                            ByteBuffer& scratch) {
  using enum LoggedBatch::Kind;
  LoggedBatch batch{.base = view.base_offset(),
                    .end = view.next_offset(),
                    .leader_epoch = view.partition_leader_epoch(),
                    .producer = view.producer_id(),
                    .producer_epoch = view.producer_epoch(),
                    .identity = digest_of_fields({view.producer_id().value(), view.producer_epoch().value(),
                                                  view.base_sequence(), view.attributes() & 0x38}),
                    .max_timestamp_ms = view.max_timestamp_ms(),
                    .bytes = static_cast<std::int64_t>(view.size_bytes()),
                    .is_intact = view.validate().has_value()};
  if (view.is_transactional()) batch.kind = transactional;
  if (view.is_control()) batch.kind = other_control;
  if ((view.attributes() & delete_horizon_attribute) != 0) batch.delete_horizon_ms = view.base_timestamp_ms();
  if (!batch.is_intact || view.record_count() == 0) return batch;
  auto reader = protocol::RecordReader::open(view, compressor, scratch, logged_batch_bytes_max);
  for (protocol::RecordView record; reader && reader->next(record);) {
    batch.records.push_back(logged_record_of(record));
    if (detail == PreloadDetail::summary && batch.records.size() == 1 && is_whole_preloaded_batch(view, record)) {
      batch.is_summary = true;
      batch.records.back().offset = view.last_offset();
      batch.records.back().digest = XXH3_64bits(view.bytes().data(), view.bytes().size());
      break;
    }
    if (!view.is_control()) continue;
    const auto type = protocol::control_type_of(record);
    if (type == protocol::ControlType::commit) batch.kind = commit;
    if (type == protocol::ControlType::abort) batch.kind = abort;
  }
  batch.is_intact = reader && !reader->failed();
  return batch;
}

}  // namespace

std::uint64_t content_digest(const protocol::RecordView& record) {
  return digest_of_fields({static_cast<std::int64_t>(digest_of_nullable(record.key)),
                           static_cast<std::int64_t>(digest_of_nullable(record.value)),
                           static_cast<std::int64_t>(digest_of_nullable(record.header_bytes))});
}

const LoggedRecord* LoggedBatch::find(Offset offset) const {
  const auto found = std::ranges::lower_bound(records, offset, {}, &LoggedRecord::offset);
  return found == records.end() || found->offset != offset ? nullptr : &*found;
}

bool LoggedBatch::has_same_origin(const LoggedBatch& other) const {
  const auto is_placeholder = [](const LoggedBatch& one) { return one.records.empty() && one.producer == no_producer; };
  return base == other.base && end == other.end && leader_epoch == other.leader_epoch &&
         (identity == other.identity || is_placeholder(*this) || is_placeholder(other));
}

std::vector<LoggedBatch> parse_logged_batches(ByteView bytes, PreloadDetail detail) {
  std::vector<LoggedBatch> batches;
  protocol::Compressor compressor;
  ByteBuffer scratch;
  protocol::BatchCursor cursor{bytes};
  for (protocol::RecordBatchView view; cursor.next(view);)
    batches.push_back(logged_batch_of(view, detail, compressor, scratch));
  if (!batches.empty()) batches.front().starts_segment = true;
  return batches;
}

std::vector<LoggedBatch> parse_logged_segment(std::uint64_t size,
                                              const std::function<ByteBuffer(std::uint64_t, std::uint64_t)>& read,
                                              PreloadDetail detail) {
  std::vector<LoggedBatch> batches;
  std::uint64_t block_bytes = std::uint64_t{4} << 20;
  for (std::uint64_t at = 0; at < size;) {
    std::vector<LoggedBatch> block = parse_logged_batches(read(at, std::min(block_bytes, size - at)), detail);
    if (block.empty() && block_bytes >= std::min<std::uint64_t>(size - at, logged_batch_bytes_max)) break;
    if (block.empty()) block_bytes *= 2;
    for (LoggedBatch& batch : block) {
      batch.starts_segment = at == 0;
      at += static_cast<std::uint64_t>(batch.bytes);
      batches.push_back(std::move(batch));
    }
  }
  return batches;
}

const LoggedBatch* find_logged_batch(std::span<const LoggedBatch> log, Offset base) {
  const auto found = std::ranges::lower_bound(log, base, {}, &LoggedBatch::base);
  return found == log.end() || found->base != base ? nullptr : &*found;
}

LoggedTable::LoggedTable(std::span<const LoggedBatch> log, Offset high_watermark) : stable_end_{high_watermark} {
  using enum LoggedBatch::Kind;
  std::map<ProducerId, std::vector<Offset>> open;
  for (const LoggedBatch& batch : log) {
    if (batch.kind == transactional && !batch.records.empty()) open[batch.producer].push_back(batch.base);
    if (batch.kind != commit && batch.kind != abort) continue;
    const auto ended = open.extract(batch.producer);
    if (!ended) continue;
    markers_with_data_.insert(batch.base);
    if (batch.kind == abort) aborted_.insert(ended.mapped().begin(), ended.mapped().end());
  }
  for (const auto& [producer, bases] : open) stable_end_ = std::min(stable_end_, bases.front());
  for (const LoggedBatch& batch : log) {
    if (batch.is_control() || is_aborted(batch)) continue;
    for (const LoggedRecord& record : batch.records) {
      if (record.offset >= stable_end_) return;
      if (record.key) keys_.try_emplace(*record.key, Versions{.oldest = &record}).first->second.latest = &record;
    }
  }
}

const LoggedRecord* LoggedTable::oldest(std::uint64_t key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? nullptr : found->second.oldest;
}

const LoggedRecord* LoggedTable::latest(std::uint64_t key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? nullptr : found->second.latest;
}

bool LoggedTable::is_superseded(const LoggedRecord& record) const {
  const LoggedRecord* const last = record.key ? latest(*record.key) : nullptr;
  return last != nullptr && last->offset > record.offset;
}

}  // namespace squall::scenarios
