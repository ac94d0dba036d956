#include "sim/features/servers/segment_appends.h"

#include <iterator>

#include "core/log/files.h"
#include "sim/verdict/subject.h"

namespace squall::scenarios {
namespace {

// For a leader that has replaced its log by a snapshot, or has copied a compacted one. Null if there are several.
const WrittenBatch* only_batch_ending_at(const SegmentAppends::Batches& batches, Offset end) {
  const WrittenBatch* found = nullptr;
  for (const auto& [key, batch] : batches) {
    if (batch.end == end && std::exchange(found, &batch) != nullptr) return nullptr;
  }
  return found;
}

}  // namespace

void SegmentAppends::parse(NodeIndex server, std::string_view path, ByteView bytes, Instant now,
                           const std::function<void(const SegmentAppend&)>& visit) {
  const std::string_view directory = path.substr(0, path.rfind('/'));
  if (!path.ends_with(log::log_suffix) || directory.ends_with("-future")) return;
  SegmentAppend append{.server = server, .log = std::string{directory.substr(directory.rfind('/') + 1)}, .batch = {}};
  for (protocol::BatchCursor cursor{bytes}; cursor.next(append.batch);) {
    if (!append.batch.validate()) continue;
    record(append, now);
    visit(append);
  }
}

void SegmentAppends::record(SegmentAppend& append, Instant now) {
  const Offset base = append.batch.base_offset();
  const LeaderEpoch epoch = append.batch.partition_leader_epoch();
  Log& log = logs_[append.log];
  if (log.batches.empty()) log.keeps_bytes = append.log.starts_with("__") || is_compacted_(log_subject(append.log).topic);
  auto& replica = log.replicas[append.server];
  const auto later = replica.lower_bound(base);
  append.replaces = later == replica.end() ? nullptr : later->second;
  append.follows = later != replica.begin() && std::prev(later)->second->end == base ? std::prev(later)->second : nullptr;
  replica.erase(later, replica.end());

  const auto [entry, is_new] =
      log.batches.try_emplace({base, epoch}, WrittenBatch{base, append.batch.next_offset(), epoch, append.server});
  WrittenBatch& written = entry->second;
  if (is_new) {
    written.previous = append.follows != nullptr ? append.follows : only_batch_ending_at(log.batches, base);
    written.number = ++batches_;
    written.written = now;
    if (append.batch.is_transactional() || log.keeps_bytes)
      written.bytes.assign(append.batch.bytes().begin(), append.batch.bytes().end());
    log.epoch_starts.try_emplace(epoch, base);
  }
  written.last_copied = now;
  ++written.copies;
  append.by_leader = is_new;
  append.written = replica[base] = &written;
}

const WrittenBatch* SegmentAppends::last_below(NodeIndex server, std::string_view log, Offset end) const {
  const auto found = logs_.find(log);
  if (found == logs_.end() || !found->second.replicas.contains(server)) return nullptr;
  const auto& replica = found->second.replicas.at(server);
  const auto later = replica.lower_bound(end);
  return later == replica.begin() ? nullptr : std::prev(later)->second;
}

void for_each_record(const protocol::RecordBatchView& batch, const std::function<void(const protocol::RecordView&)>& visit) {
  constexpr std::size_t batch_bytes_max = std::size_t{64} << 20U;
  protocol::Compressor compressor;
  ByteBuffer scratch;
  auto records = protocol::RecordReader::open(batch, compressor, scratch, batch_bytes_max);
  for (protocol::RecordView record; records && records->next(record);) visit(record);
}

}  // namespace squall::scenarios
