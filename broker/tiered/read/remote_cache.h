// One cache for the blocks and indexes of remote segments, and the queue of their downloads. Pure: time is passed in.
//
// A download reserves its bytes until its reader has used them. It starts only if the reservations leave room, and read-ahead
// may reserve only half of the cache. So many readers take turns instead of evicting each other's unread data. A reservation
// ends when its reader has been away for `reservation`, or for `contested_reservation` if a demanded download needs the room.
// All other entries are evicted in LRU order.
//
// A read_committed reader needs blocks and their later aborts at the same time. So later aborts need no room and go first in
// the queue, and the blocks stay reserved meanwhile. Otherwise two readers could evict each other's halves forever.
//
// Invariant: the cache holds at most its capacity, or one entry that is larger. An index counts with an estimate while it
// loads.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/fetch/remote_download.h"
#include "broker/tiered/metadata/remote_partition.h"
#include "broker/tiered/read/block_run.h"
#include "core/base/time.h"
#include "core/protocol/error_code.h"

namespace squall::broker {

class Partition;

enum class CachedPart : std::uint8_t { index, blocks, later_aborts };

struct CacheKey {
  Uuid segment;
  CachedPart part = CachedPart::index;
  Offset offset{0};  // the first of the blocks; the end of the span for later aborts
  auto operator<=>(const CacheKey&) const = default;
};

struct RemoteFailure {
  protocol::ErrorCode code = protocol::ErrorCode::kafka_storage_error;
  std::string object{};
  std::string reason{};
  std::string detail{};
};

// The aborted transactions that begin before the end of a span, and whose marker comes after it.
struct LaterAborts {
  std::vector<log::AbortedTransaction> aborted{};
  Offset decided_end{0};  // the list is complete for the records below it
  // The epochs of the partition and of its log. An unclean election can replace a marker.
  LeaderEpoch leader_epoch = no_epoch;
  LeaderEpoch log_epoch = no_epoch;
};

enum class Urgency : std::uint8_t { read_ahead, demanded };

struct CacheEntry : RemoteDownload {
  CacheKey key;
  RemoteSegmentRef segment;
  std::weak_ptr<Partition> partition;  // of its last reader
  std::uint64_t planned_bytes = 0;     // for blocks: read-ahead grows from this

  // Only the download changes these, and nobody else reads them before it has ended, except for the offsets of `run`.
  SegmentIndex index;
  BlockRun run;
  std::unique_ptr<std::uint8_t[]> data;
  LaterAborts later;
  std::optional<RemoteFailure> failure;

  [[nodiscard]] bool is_ready() const { return has_ended && !failure; }
  [[nodiscard]] bool is_demanded() const { return urgency_ == Urgency::demanded; }
  [[nodiscard]] ByteView bytes() const { return {data.get(), run.bytes()}; }

 private:
  friend class RemoteCache;
  enum class Place : std::uint8_t { queued, loading, reserved, idle, gone };
  Place place_ = Place::queued;
  Urgency urgency_ = Urgency::read_ahead;
  std::uint64_t charged_bytes_ = 0;
  Instant wanted_at_{};
  Instant ended_at_{};
  std::weak_ptr<CacheEntry> awaited_;  // the later aborts that a reader of these blocks waits for
  std::list<CacheEntry*>::iterator position_;
};

// An entry stays valid for its holders after it was evicted.
using CacheRef = std::shared_ptr<CacheEntry>;

class RemoteCache {
 public:
  static constexpr Duration reservation = std::chrono::seconds{5};
  static constexpr Duration contested_reservation = std::chrono::milliseconds{200};
  static constexpr Duration failure_kept = std::chrono::milliseconds{500};

  explicit RemoteCache(std::uint64_t capacity) : capacity_{capacity} {}

  // Null if there is none. A failed download is forgotten after `failure_kept`.
  [[nodiscard]] CacheRef find(const CacheKey& key, Instant now);
  [[nodiscard]] CacheRef find_blocks(Uuid segment, Offset offset, Instant now);
  // Where the first blocks above `offset` begin that have an entry; `otherwise` if none have.
  [[nodiscard]] Offset next_blocks(Uuid segment, Offset offset, Offset otherwise) const;

  // Queues the download of a new entry, which will take about `bytes`.
  void add(const CacheRef& entry, std::uint64_t bytes, Urgency urgency, Instant now);
  // A reader needs the entry, or will soon: this renews its reservation or its place in the queue.
  void want(const CacheRef& entry, Urgency urgency, Instant now);
  // Keeps downloaded blocks reserved until their reader has had time to return for `awaited`.
  void reserve_until_ended(CacheEntry& blocks, const CacheRef& awaited, Instant now);
  // Its reader is done with it.
  void release(CacheEntry& entry);
  // Only for an entry whose download has ended.
  void erase(CacheEntry& entry);

  // The next download that may start; null if there is none. Call `finish` for each.
  [[nodiscard]] CacheRef start_next(Instant now);
  void finish(CacheEntry& entry, std::uint64_t bytes, Instant now);
  // After `start_next` has returned null: when time alone may let a demanded download start.
  [[nodiscard]] std::optional<Instant> next_start() const;
  // After `start_next` has returned null: whether a demanded download waits for room.
  [[nodiscard]] bool has_queued_demand() const { return !demanded_.empty(); }

  [[nodiscard]] std::uint64_t capacity() const { return capacity_; }
  [[nodiscard]] std::uint64_t bytes() const { return reserved_bytes_ + idle_bytes_; }

 private:
  using Place = CacheEntry::Place;

  [[nodiscard]] CacheRef unless_outdated(CacheRef entry, Instant now);
  [[nodiscard]] CacheRef first_queued(std::deque<CacheRef>& queue, Instant now);
  [[nodiscard]] bool has_room_for(const CacheEntry& entry) const;
  // Ends the oldest reservation, or renews it if its reader waits for later aborts.
  void expire_oldest(Instant now);
  void move(CacheEntry& entry, Place place);
  void evict();

  std::uint64_t capacity_;
  std::uint64_t reserved_bytes_ = 0;  // includes the downloads in flight
  std::uint64_t idle_bytes_ = 0;
  std::map<CacheKey, CacheRef> entries_;
  std::deque<CacheRef> demanded_;
  std::deque<CacheRef> ahead_;
  std::list<CacheEntry*> reserved_;  // by `wanted_at_`
  std::list<CacheEntry*> idle_;      // least recently used first
};

}  // namespace squall::broker
