#include "broker/tiered/read/downloader.h"

#include <algorithm>
#include <utility>

#include "broker/partition/topic_lookup.h"
#include "core/base/reached.h"

namespace squall::broker {
namespace {

constexpr std::uint64_t cache_entry_bytes = 512;  // an entry with its nodes in the map and the list

std::uint64_t table_bytes(const std::vector<SegmentBlock>& blocks, const std::vector<AbortEntry>& aborted) {
  return cache_entry_bytes + (blocks.size() * sizeof(SegmentBlock)) + (aborted.size() * sizeof(AbortEntry));
}

CacheRef new_cache_entry(const PartitionRef& partition, const RemoteSegmentRef& segment, CachedPart part, Offset offset) {
  auto entry = std::make_shared<CacheEntry>();
  entry->key = {segment->id, part, offset};
  entry->segment = segment;
  entry->partition = partition;
  return entry;
}

RemoteFailure replica_unavailable(protocol::ErrorCode code = protocol::ErrorCode::not_leader_or_follower) {
  return {.code = code, .reason = "replica-unavailable", .detail = "the local replica was removed or cannot be read"};
}

}  // namespace

Downloader::Downloader(runtime::World& world, SegmentLoader& loader, const RemoteMetadata& metadata,
                       const TieredSettings& settings)
    : world_{world},
      loader_{loader},
      metadata_{metadata},
      settings_{settings},
      cache_{static_cast<std::uint64_t>(settings.data_cache_bytes)},
      ended_{world} {}

CacheRef Downloader::wanted(CacheRef entry, const PartitionRef& partition, Urgency urgency) {
  entry->partition = partition;
  cache_.want(entry, urgency, world_.now());
  return entry;
}

CacheRef Downloader::index(const PartitionRef& partition, const RemoteSegmentRef& segment, Urgency urgency) {
  constexpr std::uint64_t data_bytes_per_index_byte = 4096;
  const Instant now = world_.now();
  if (CacheRef found = cache_.find({segment->id, CachedPart::index}, now)) return wanted(std::move(found), partition, urgency);
  CacheRef entry = new_cache_entry(partition, segment, CachedPart::index, Offset{0});
  cache_.add(entry, cache_entry_bytes + (segment->size_bytes / data_bytes_per_index_byte), urgency, now);
  return entry;
}

CacheRef Downloader::blocks(const PartitionRef& partition, const RemoteSpan& span, Offset offset, std::uint64_t bytes,
                            Urgency urgency) {
  const Instant now = world_.now();
  const Uuid id = span.segment->id;
  if (CacheRef found = cache_.find_blocks(id, offset, now)) return wanted(std::move(found), partition, urgency);
  CacheRef table = index(partition, span.segment, urgency);
  if (!table->is_ready()) return table;
  const Offset local_start = partition->log().local_log_start_offset();  // only a repair reads after it
  const Offset stop =
      std::min({span.to, cache_.next_blocks(id, offset, span.to), offset < local_start ? local_start : span.to});
  BlockRun run = plan_block_run(*span.segment, table->index, offset, stop, bytes);
  cache_.release(*table);
  // After lost metadata, a segment can be recorded again with a later end than its cached blocks have.
  if (CacheRef shorter = cache_.find({id, CachedPart::blocks, run.from}, now)) {
    if (!shorter->has_ended) return wanted(std::move(shorter), partition, urgency);
    cache_.erase(*shorter);
  }
  CacheRef entry = new_cache_entry(partition, span.segment, CachedPart::blocks, run.from);
  entry->planned_bytes = bytes;
  entry->run = std::move(run);
  cache_.add(entry, entry->run.bytes() + table_bytes(entry->run.blocks, entry->run.aborted), urgency, now);
  return entry;
}

CacheRef Downloader::later_aborts(const PartitionRef& partition, const RemoteSpan& span, Offset end) {
  const Instant now = world_.now();
  if (CacheRef found = cache_.find({span.segment->id, CachedPart::later_aborts, span.to}, now)) {
    const LaterAborts& later = found->later;
    const bool is_current = later.decided_end >= end && later.leader_epoch == partition->leader_epoch() &&
                            later.log_epoch == partition->log().latest_epoch();
    if (is_current || !found->is_ready()) return wanted(std::move(found), partition, Urgency::demanded);
    cache_.erase(*found);
  }
  CacheRef entry = new_cache_entry(partition, span.segment, CachedPart::later_aborts, span.to);
  cache_.add(entry, cache_entry_bytes, Urgency::demanded, now);
  return entry;
}

void Downloader::start_downloads() {
  std::erase_if(tasks_, [](const runtime::Task<void>& task) { return task.done(); });
  while (!is_stopped_ && running_ < settings_.readers) {
    CacheRef entry = cache_.start_next(world_.now());
    if (entry == nullptr) {
      if (cache_.has_queued_demand()) cache_waits_.add();
      if (const auto time = cache_.next_start()) start_again_at(*time);
      break;
    }
    ++running_;
    tasks_.push_back(runtime::start_task(world_, "remote-reader", [this, held = std::move(entry)] { download(*held); }));
  }
  cache_bytes_.set(static_cast<std::int64_t>(cache_.bytes()));
}

void Downloader::start_again_at(Instant time) {
  if (std::exchange(has_timer_, true)) return;
  tasks_.push_back(runtime::start_task(world_, "remote-reader-timer", [this, time] {
    world_.sleep_until(time);
    has_timer_ = false;
    start_downloads();
  }));
}

void Downloader::download(CacheEntry& entry) {
  const PartitionRef partition = entry.partition.lock();
  // The repair of an offline replica needs indexes and blocks.
  const bool can_fill = partition != nullptr && (partition->online() || entry.key.part != CachedPart::later_aborts);
  auto bytes = can_fill ? fill(entry, *partition) : std::unexpected{replica_unavailable()};
  if (!bytes) entry.failure = std::move(bytes.error());
  cache_.finish(entry, bytes ? *bytes : cache_entry_bytes, world_.now());
  --running_;
  if (const PartitionRef reader = entry.partition.lock(); reader != nullptr && entry.is_demanded()) {
    reader->watchers().notify();
    reader->replica_watchers().notify();
  }
  ended_.notify_all();
  start_downloads();
}

Loaded<std::uint64_t> Downloader::fill(CacheEntry& entry, Partition& partition) {
  const RemotePartitionId id = remote_id_of(partition.log());
  if (entry.key.part == CachedPart::index) {
    auto table = loader_.load_index(id, *entry.segment);
    if (!table) return std::unexpected{std::move(table.error())};
    entry.index = std::move(*table);
    return table_bytes(entry.index.blocks, entry.index.aborted);
  }
  if (entry.key.part == CachedPart::blocks) {
    const std::uint64_t bytes = entry.run.bytes() + table_bytes(entry.run.blocks, entry.run.aborted);
    auto data = loader_.load_blocks(id, *entry.segment, entry.run);
    if (!data) return std::unexpected{std::move(data.error())};
    entry.data = std::move(*data);
    return bytes;
  }
  auto later = collect_later_aborts(partition, entry.key.offset);
  if (!later) return std::unexpected{std::move(later.error())};
  entry.later = std::move(*later);
  return cache_entry_bytes + (entry.later.aborted.size() * sizeof(log::AbortedTransaction));
}

// Follows the remote segments from `from` on, and then the local ones, until every earlier transaction has ended.
Loaded<LaterAborts> Downloader::collect_later_aborts(Partition& partition, Offset from) {
  log::Log& log = partition.log();
  LaterAborts later{.decided_end = std::min(from, log.last_stable_offset()),
                    .leader_epoch = partition.leader_epoch(),
                    .log_epoch = log.latest_epoch()};
  for (Offset at = from; partition.online();) {
    at = std::max(at, log.log_start_offset());
    if (at >= log.local_log_start_offset()) {
      const auto local = log.aborted_transactions(at, later.decided_end);
      if (!local) return std::unexpected{replica_unavailable(error_code_of(local.error()))};
      if (at < log.local_log_start_offset()) continue;  // a segment was deleted during the search
      if (!local->empty()) reached<"tiered: a remote record is aborted by a local marker">();
      later.aborted.insert(later.aborted.end(), local->begin(), local->end());
      return later;
    }
    const auto span = find_remote_span(metadata_, log, at);
    if (!span) return std::unexpected{span.error()};
    const auto is_complete = add_remote_aborts(remote_id_of(log), {span->segment, at, span->to}, later);
    if (!is_complete) return std::unexpected{is_complete.error()};
    if (*is_complete) return later;
    at = span->to;
  }
  return std::unexpected{replica_unavailable()};
}

// It does not queue the download of an index, because all fibers might then wait for the queue.
Loaded<bool> Downloader::add_remote_aborts(const RemotePartitionId& id, const RemoteSpan& span, LaterAborts& later) {
  const auto add = [&](const SegmentIndex& table) {
    const std::size_t before = later.aborted.size();
    const bool is_complete = add_aborted(table.aborted, span.from, span.to, later.decided_end, later.aborted);
    if (later.aborted.size() > before) reached<"tiered: a remote record is aborted in a later remote segment">();
    return is_complete || (span.reaches_segment_end() && table.first_open_offset >= later.decided_end);
  };
  const CacheRef cached = cache_.find({span.segment->id, CachedPart::index}, world_.now());
  if (cached != nullptr && cached->is_ready()) return add(cached->index);
  if (!span.segment->has_aborted_transactions) return false;
  const auto table = loader_.load_index(id, *span.segment);
  if (!table) return std::unexpected{table.error()};
  return add(*table);
}

bool Downloader::wait_for(const CacheRef& entry, Instant deadline) {
  start_downloads();
  (void)ended_.wait_until(deadline, [&] { return entry->has_ended || is_stopped_; });
  return entry->has_ended;
}

void Downloader::stop() {
  is_stopped_ = true;
  ended_.notify_all();
  std::list<runtime::Task<void>> tasks;
  tasks.swap(tasks_);
  for (runtime::Task<void>& task : tasks) task.cancel();
}

}  // namespace squall::broker
