// Fetch from the cache, read-ahead and the fetch quota (KIP-956).
#include "broker/tiered/read/remote_reader.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/reached.h"
#include "core/runtime/events.h"

namespace squall::broker {
namespace {

// A seek downloads little. Each step of a sequential reader doubles the size of its downloads.
constexpr std::uint64_t first_download_bytes = std::uint64_t{1} << 20U;
constexpr std::uint64_t largest_download_bytes = std::uint64_t{8} << 20U;
constexpr std::uint64_t downloads_ahead = 4;
constexpr int read_ahead_steps_max = 16;  // for small segments
constexpr std::int32_t fetch_quota_samples = 11;

// A transaction that spans several runs is listed by each.
void remove_repeated_aborts(std::vector<log::AbortedTransaction>& aborted) {
  const auto key = [](const log::AbortedTransaction& one) { return std::tuple{one.first_offset, one.producer_id}; };
  std::ranges::sort(aborted, {}, key);
  aborted.erase(std::ranges::unique(aborted, {}, key).begin(), aborted.end());
}

}  // namespace

struct RemoteReader::Gathering {
  Offset next{0};
  log::ReadLimits limits;  // what is left of them
  bool read_committed = false;
  std::vector<log::MemoryPiece> pieces{};
  std::uint64_t planned_bytes = 0;  // of the last piece's download
  RemoteRecords records{};
  std::optional<RemoteFailure> failure{};

  // If the entry is not ready, the read ends with its download or its failure.
  bool may_use(const CacheRef& entry) {
    if (!entry->has_ended) records.download = entry;
    if (entry->has_ended) failure = entry->failure;
    return entry->is_ready();
  }
};

RemoteReader::RemoteReader(runtime::World& world, ObjectStore& store, RemoteMetadata& metadata, const std::string& cluster_id,
                           const TieredSettings& settings, FenceDeletions fence_deletions)
    : world_{world},
      metadata_{metadata},
      settings_{settings},
      fence_deletions_{std::move(fence_deletions)},
      loader_{world, store, cluster_id},
      quota_{ThrottleWindow::unlimited, fetch_quota_samples, settings.fetch_quota.window / fetch_quota_samples},
      downloader_{world, loader_, metadata, settings} {}

std::uint64_t RemoteReader::download_bytes_max() const {
  return std::min(largest_download_bytes, static_cast<std::uint64_t>(settings_.data_cache_bytes) / (4 * downloads_ahead));
}

RemoteResult<RemoteRecords> RemoteReader::read(const PartitionRef& partition, Offset from, const log::ReadLimits& limits,
                                               bool read_committed) {
  const Instant now = world_.now();
  quota_.set_rate(settings_.fetch_quota.bytes_per_second);
  const auto allowance = static_cast<std::uint64_t>(quota_.allowance(now));
  if (allowance == 0) {
    reached<"tiered: a fetch is over the remote fetch quota">();
    throttled_.add();
    return RemoteRecords{};
  }
  Gathering read{.next = from, .limits = limits, .read_committed = read_committed};
  read.limits.max_bytes = std::min(limits.max_bytes, allowance);
  const Offset local_start = partition->log().local_log_start_offset();
  while (read.next < std::min(local_start, limits.upper_bound) && gather_next(partition, read)) {
  }
  if (!read.pieces.empty()) read_ahead(partition, read.next, read.planned_bytes);
  downloader_.start_downloads();
  RemoteRecords& records = read.records;
  if (read.pieces.empty()) {
    if (read.failure) return loader_.report(partition->name(), *read.failure);
    if (read.next >= local_start) records.gap_end = read.next;
    return std::move(records);
  }
  records.download = nullptr;
  records.range.memory = std::make_shared<const std::vector<log::MemoryPiece>>(std::move(read.pieces));
  remove_repeated_aborts(records.aborted);
  const auto bytes = static_cast<std::int64_t>(records.range.bytes);
  if (quota_.rate() != ThrottleWindow::unlimited) quota_.record(now, bytes);
  fetches_.add();
  fetched_bytes_.add(records.range.bytes);
  world_.emit(runtime::EventName::remote_read,
              {{"partition", log::directory_name(partition->name())}, {"offset", from.value()}, {"bytes", bytes}});
  return std::move(records);
}

// Takes the batches of one cached run. Returns whether the read may continue after them.
bool RemoteReader::gather_next(const PartitionRef& partition, Gathering& read) {
  const auto span = find_remote_span(metadata_, partition->log(), read.next);
  if (!span) {
    read.failure = span.error();
    return false;
  }
  if (!span->reaches_segment_end()) reached<"tiered: a read uses a segment whose end was lost in an unclean election">();
  const std::uint64_t download_bytes = std::min(std::max(first_download_bytes, read.planned_bytes), download_bytes_max());
  const CacheRef entry = downloader_.blocks(partition, *span, read.next, download_bytes, Urgency::demanded);
  if (!read.may_use(entry)) return false;
  log::ReadLimits limits = read.limits;
  limits.upper_bound = std::min(limits.upper_bound, span->to);
  const BatchSlice slice = slice_batches(entry->run, entry->bytes(), read.next, limits);
  const Offset next = std::min(slice.next, span->to);
  if (!slice.bytes.empty()) {
    const Offset end = std::min(next, limits.upper_bound);
    if (read.read_committed && !gather_aborted(partition, *span, *entry, end, read)) return false;
    read.pieces.push_back({entry, slice.bytes});
    read.planned_bytes = entry->planned_bytes;
    read.records.range.bytes += slice.bytes.size();
    read.limits.max_bytes -= std::min<std::uint64_t>(read.limits.max_bytes, slice.bytes.size());
    read.limits.min_one_message = false;
  }
  read.next = next;
  if (next < std::min(entry->run.to, span->to)) return false;
  downloader_.cache().release(*entry);
  return read.limits.max_bytes > 0 || read.limits.min_one_message;
}

// Adds the aborted transactions that overlap the records from `read.next` up to `end`. False if they are not known yet.
bool RemoteReader::gather_aborted(const PartitionRef& partition, const RemoteSpan& span, CacheEntry& blocks, Offset end,
                                  Gathering& read) {
  const BlockRun& run = blocks.run;
  std::vector<log::AbortedTransaction> aborted;
  const bool is_complete = add_aborted(run.aborted, read.next, span.to, end, aborted);
  if (!is_complete && !(span.reaches_segment_end() && run.first_open_offset >= end)) {
    const CacheRef entry = downloader_.later_aborts(partition, span, end);
    if (!entry->has_ended) downloader_.cache().reserve_until_ended(blocks, entry, world_.now());
    if (!read.may_use(entry)) return false;
    for (const log::AbortedTransaction& one : entry->later.aborted) {
      if (one.first_offset < end) aborted.push_back(one);
    }
    downloader_.cache().release(*entry);
  }
  read.records.aborted.insert(read.records.aborted.end(), aborted.begin(), aborted.end());
  return true;
}

void RemoteReader::read_ahead(const PartitionRef& partition, Offset from, std::uint64_t last_bytes) {
  const auto limit = static_cast<std::uint64_t>(settings_.read_ahead_bytes);
  const std::uint64_t window = std::min(limit, downloads_ahead * last_bytes);
  const std::uint64_t download_bytes = std::min({2 * last_bytes, download_bytes_max(), limit / downloads_ahead});
  const log::Log& log = partition->log();
  const RemotePartition* const segments = metadata_.find(remote_id_of(log));
  if (segments == nullptr) return;
  const Lineage lineage = lineage_of(log);
  std::uint64_t ahead = 0;
  for (int step = 0; step < read_ahead_steps_max && ahead < window && from < log.local_log_start_offset(); ++step) {
    const auto span = segments->find(from, lineage);
    if (!span) return;
    const CacheRef entry = downloader_.blocks(partition, *span, from, download_bytes, Urgency::read_ahead);
    if (entry->has_ended && entry->failure) return;
    const bool has_blocks = entry->key.part == CachedPart::blocks;
    ahead += has_blocks ? entry->run.bytes() : span->segment->size_bytes;
    from = has_blocks ? std::min(entry->run.to, span->to) : span->to;
  }
}

RemoteResult<ByteBuffer> RemoteReader::read_for_repair(const PartitionRef& partition, Offset from) {
  const RemotePartition* const segments = metadata_.find(remote_id_of(partition->log()));
  if (segments == nullptr) return std::unexpected{protocol::ErrorCode::replica_not_available};
  const auto span = segments->find(from, lineage_of(partition->log()));
  if (!span) return ByteBuffer{};
  // Other repairs wait meanwhile. A slow download continues, and the next attempt finds it in the cache.
  const Instant deadline = world_.now() + std::chrono::seconds{5};
  const std::uint64_t bytes = std::min(first_download_bytes, download_bytes_max());
  while (true) {
    const CacheRef entry = downloader_.blocks(partition, *span, from, bytes, Urgency::demanded);
    if (!entry->has_ended) {
      if (!downloader_.wait_for(entry, deadline)) return std::unexpected{protocol::ErrorCode::request_timed_out};
      if (entry->is_ready()) continue;  // it may be the index, or a shortened run
    }
    if (const std::optional<RemoteFailure>& failure = entry->failure; failure) {
      const auto error = loader_.report(partition->name(), *failure);
      if (failure->reason == to_string(StoreErrorKind::corrupt) || failure->reason == to_string(StoreErrorKind::not_found))
        return ByteBuffer{};
      return error;
    }
    const BatchSlice slice =
        slice_batches(entry->run, entry->bytes(), from, {.max_bytes = entry->run.bytes(), .upper_bound = span->to});
    ByteBuffer batches(slice.bytes.begin(), slice.bytes.end());
    downloader_.cache().release(*entry);
    return batches;
  }
}

RemoteResult<Offset> RemoteReader::tiered_end(const log::Log& log) const {
  const RemotePartition* const segments = metadata_.find(remote_id_of(log));
  if (segments == nullptr) return std::unexpected{protocol::ErrorCode::replica_not_available};
  const Offset end = segments->copied_end(log.local_log_start_offset(), lineage_of(log));
  return end > log.log_start_offset() ? end : no_offset;
}

}  // namespace squall::broker
