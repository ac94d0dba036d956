// Fills the RemoteCache from the store, in up to remote.log.reader.threads fibers.
//
// The lookups do not wait. They return a cached entry or queue its download, and `start_downloads` then starts what the cache
// admits. The end of a demanded download notifies the partition's watchers.
#pragma once

#include <cstdint>
#include <list>

#include "broker/config/tiered_settings.h"
#include "broker/partition/partition.h"
#include "broker/tiered/read/remote_cache.h"
#include "broker/tiered/read/segment_loader.h"
#include "core/runtime/condition.h"
#include "core/runtime/task.h"

namespace squall::broker {

class Downloader {
 public:
  // All must outlive it.
  Downloader(runtime::World& world, SegmentLoader& loader, const RemoteMetadata& metadata, const TieredSettings& settings);

  [[nodiscard]] CacheRef index(const PartitionRef& partition, const RemoteSegmentRef& segment, Urgency urgency);
  // The blocks with `offset`, about `bytes` of them if they are not cached. Returns the entry of the segment's index instead
  // while that is needed and not ready.
  [[nodiscard]] CacheRef blocks(const PartitionRef& partition, const RemoteSpan& span, Offset offset, std::uint64_t bytes,
                                Urgency urgency);
  // Complete for the records of `span` below `end`, which must be stable.
  [[nodiscard]] CacheRef later_aborts(const PartitionRef& partition, const RemoteSpan& span, Offset end);
  void start_downloads();

  // May wait. False if the download has not ended by the deadline or the stop.
  [[nodiscard]] bool wait_for(const CacheRef& entry, Instant deadline);
  [[nodiscard]] RemoteCache& cache() { return cache_; }
  // May wait. Cancels all downloads, and starts no more.
  void stop();

 private:
  [[nodiscard]] CacheRef wanted(CacheRef entry, const PartitionRef& partition, Urgency urgency);
  void start_again_at(Instant time);
  void download(CacheEntry& entry);
  // Returns the bytes that the entry takes.
  [[nodiscard]] Loaded<std::uint64_t> fill(CacheEntry& entry, Partition& partition);
  [[nodiscard]] Loaded<LaterAborts> collect_later_aborts(Partition& partition, Offset from);
  [[nodiscard]] Loaded<bool> add_remote_aborts(const RemotePartitionId& id, const RemoteSpan& span, LaterAborts& later);

  runtime::World& world_;
  SegmentLoader& loader_;
  const RemoteMetadata& metadata_;
  const TieredSettings& settings_;
  RemoteCache cache_;
  runtime::Condition ended_;
  runtime::Gauge& cache_bytes_ = world_.metrics().gauge("squall_broker_remote_cache_bytes");
  runtime::Counter& cache_waits_ = world_.metrics().counter("squall_broker_remote_cache_waits_total");
  std::int64_t running_ = 0;
  bool has_timer_ = false;
  bool is_stopped_ = false;
  std::list<runtime::Task<void>> tasks_;
};

}  // namespace squall::broker
