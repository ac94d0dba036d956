#include "broker/tiered/read/remote_cache.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

CacheRef RemoteCache::find(const CacheKey& key, Instant now) {
  const auto found = entries_.find(key);
  return found == entries_.end() ? nullptr : unless_outdated(found->second, now);
}

CacheRef RemoteCache::find_blocks(Uuid segment, Offset offset, Instant now) {
  const auto after = entries_.upper_bound({segment, CachedPart::blocks, offset});
  if (after == entries_.begin()) return nullptr;
  const auto& [key, entry] = *std::prev(after);
  const bool holds_offset = key.segment == segment && key.part == CachedPart::blocks && offset < entry->run.to;
  return holds_offset ? unless_outdated(entry, now) : nullptr;
}

Offset RemoteCache::next_blocks(Uuid segment, Offset offset, Offset otherwise) const {
  const auto after = entries_.upper_bound({segment, CachedPart::blocks, offset});
  const bool exists = after != entries_.end() && after->first.segment == segment && after->first.part == CachedPart::blocks;
  return exists ? after->first.offset : otherwise;
}

CacheRef RemoteCache::unless_outdated(CacheRef entry, Instant now) {
  if (!entry->has_ended || !entry->failure || now - entry->ended_at_ < failure_kept) return entry;
  erase(*entry);
  return nullptr;
}

void RemoteCache::add(const CacheRef& entry, std::uint64_t bytes, Urgency urgency, Instant now) {
  const bool is_new = entries_.emplace(entry->key, entry).second;
  SQUALL_ASSERT(is_new, "a part is downloaded once at a time");
  SQUALL_ASSERT(entry->place_ == Place::queued, "a new entry is not counted in the cache yet");
  entry->charged_bytes_ = bytes;
  entry->urgency_ = urgency;
  entry->wanted_at_ = now;
  std::deque<CacheRef>& queue = urgency == Urgency::demanded ? demanded_ : ahead_;
  const auto needs_room = [](const CacheRef& one) { return one->key.part != CachedPart::later_aborts; };
  queue.insert(needs_room(entry) ? queue.end() : std::ranges::find_if(queue, needs_room), entry);
}

void RemoteCache::want(const CacheRef& entry, Urgency urgency, Instant now) {
  entry->wanted_at_ = now;
  if (entry->place_ == Place::reserved || entry->place_ == Place::idle) move(*entry, entry->place_);
  if (urgency != Urgency::demanded || entry->is_demanded()) return;
  entry->urgency_ = urgency;
  if (entry->place_ != Place::queued) return;
  std::erase(ahead_, entry);
  demanded_.push_back(entry);
}

void RemoteCache::reserve_until_ended(CacheEntry& blocks, const CacheRef& awaited, Instant now) {
  if (blocks.place_ != Place::reserved && blocks.place_ != Place::idle) return;
  blocks.awaited_ = awaited;
  blocks.wanted_at_ = now;
  move(blocks, Place::reserved);
}

void RemoteCache::expire_oldest(Instant now) {
  CacheEntry& entry = *reserved_.front();
  const CacheRef awaited = entry.awaited_.lock();
  if (awaited == nullptr || (awaited->has_ended && now - awaited->ended_at_ >= contested_reservation)) {
    release(entry);
    return;
  }
  reserve_until_ended(entry, awaited, now);
}

void RemoteCache::release(CacheEntry& entry) {
  if (entry.place_ != Place::reserved && entry.place_ != Place::idle) return;
  move(entry, Place::idle);
  evict();
}

void RemoteCache::erase(CacheEntry& entry) {
  if (entry.place_ == Place::gone) return;
  SQUALL_ASSERT(entry.place_ != Place::loading, "a download in flight keeps its entry");
  move(entry, Place::gone);
  entry.has_ended = true;
  const CacheKey key = entry.key;  // the entry may go with its node
  entries_.erase(key);
}

CacheRef RemoteCache::first_queued(std::deque<CacheRef>& queue, Instant now) {
  constexpr long own_references = 2;  // the map's and the queue's
  while (!queue.empty() && now - queue.front()->wanted_at_ >= reservation && queue.front().use_count() == own_references) {
    erase(*queue.front());
    queue.pop_front();
  }
  return queue.empty() ? nullptr : queue.front();
}

CacheRef RemoteCache::start_next(Instant now) {
  while (!reserved_.empty() && now - reserved_.front()->wanted_at_ >= reservation) expire_oldest(now);
  CacheRef ahead = first_queued(ahead_, now);
  CacheRef entry = first_queued(demanded_, now);
  if (entry == nullptr) entry = std::move(ahead);
  if (entry == nullptr) return nullptr;
  while (entry->is_demanded() && !has_room_for(*entry) && now >= next_start().value_or(end_of_time)) {
    reached<"tiered: a download takes the room of unread data">();
    expire_oldest(now);
  }
  if (!has_room_for(*entry)) {
    if (entry->is_demanded()) reached<"tiered: a download waits for room in the cache">();
    return nullptr;
  }
  SQUALL_ASSERT(entry->place_ == Place::queued, "a download starts once");
  SQUALL_ASSERT((entry->is_demanded() ? demanded_ : ahead_).front() == entry, "an entry waits in the queue of its urgency");
  (entry->is_demanded() ? demanded_ : ahead_).pop_front();
  move(*entry, Place::loading);
  evict();
  return entry;
}

std::optional<Instant> RemoteCache::next_start() const {
  if (demanded_.empty() || reserved_.empty()) return std::nullopt;
  return reserved_.front()->wanted_at_ + contested_reservation;
}

bool RemoteCache::has_room_for(const CacheEntry& entry) const {
  const std::uint64_t needed = reserved_bytes_ + entry.charged_bytes_;
  if (!entry.is_demanded()) return needed <= capacity_ / 2;
  // A reader that holds reserved blocks may need the later aborts to use them.
  return needed <= capacity_ || reserved_bytes_ == 0 || entry.key.part == CachedPart::later_aborts;
}

void RemoteCache::finish(CacheEntry& entry, std::uint64_t bytes, Instant now) {
  SQUALL_ASSERT(entry.place_ == Place::loading, "only a started download ends");
  SQUALL_ASSERT(reserved_bytes_ >= entry.charged_bytes_, "a download in flight has reserved its bytes");
  reserved_bytes_ = reserved_bytes_ - entry.charged_bytes_ + bytes;
  entry.charged_bytes_ = bytes;
  entry.has_ended = true;
  entry.wanted_at_ = entry.ended_at_ = now;
  move(entry, Place::reserved);
  evict();
}

void RemoteCache::move(CacheEntry& entry, Place place) {
  const Place old = std::exchange(entry.place_, place);
  SQUALL_ASSERT(old != Place::gone, "an erased entry does not return to the cache");
  if (old == Place::reserved) reserved_.erase(entry.position_);
  if (old == Place::idle) idle_.erase(entry.position_);
  if (old == Place::reserved || old == Place::loading) reserved_bytes_ -= entry.charged_bytes_;
  if (old == Place::idle) idle_bytes_ -= entry.charged_bytes_;
  if (place == Place::reserved) entry.position_ = reserved_.insert(reserved_.end(), &entry);
  if (place == Place::idle) entry.position_ = idle_.insert(idle_.end(), &entry);
  if (place == Place::reserved || place == Place::loading) reserved_bytes_ += entry.charged_bytes_;
  if (place == Place::idle) idle_bytes_ += entry.charged_bytes_;
  SQUALL_ASSERT(!idle_.empty() || idle_bytes_ == 0, "only idle entries count as idle bytes");
}

void RemoteCache::evict() {
  while (bytes() > capacity_ && !idle_.empty()) erase(*idle_.front());
}

}  // namespace squall::broker
