#include "broker/zookeeper/ensemble/zab/history.h"

#include <algorithm>

#include "core/base/assert.h"

namespace squall::zookeeper {
namespace {

// What an entry costs beside its payload.
constexpr std::size_t entry_bytes = 64;

}  // namespace

std::deque<Entry>::const_iterator History::above(Zxid zxid) const {
  if (entries_.empty() || zxid >= entries_.back().zxid) return entries_.end();
  // Within an epoch, zxids are consecutive.
  if (const std::int64_t later = entries_.back().zxid.value() - zxid.value(); later < std::ssize(entries_)) {
    if (const auto guess = entries_.end() - later; std::prev(guess)->zxid == zxid) return guess;
  }
  return std::ranges::upper_bound(entries_, zxid, {}, &Entry::zxid);
}

Zxid History::floor(Zxid zxid) const {
  SQUALL_ASSERT(zxid >= start_, "only the history that is kept is asked for");
  const auto found = above(zxid);
  return found == entries_.begin() ? start_ : std::prev(found)->zxid;
}

const Entry* History::next(Zxid zxid) const {
  const auto found = above(zxid);
  return found == entries_.end() ? nullptr : &*found;
}

void History::append(Entry entry) {
  SQUALL_ASSERT(entry.zxid > last(), "zxids rise");
  bytes_ += entry.payload->size() + entry_bytes;
  entries_.push_back(std::move(entry));
}

void History::truncate(Zxid zxid) {
  SQUALL_ASSERT(floor(zxid) == zxid, "a history ends at a transaction that is there");
  while (last() > zxid) {
    bytes_ -= entries_.back().payload->size() + entry_bytes;
    entries_.pop_back();
  }
  SQUALL_ASSERT(last() == zxid && entries_.empty() == (bytes_ == 0), "truncation keeps the history and its size consistent");
}

void History::trim(Zxid until, std::size_t bytes_max) {
  while (bytes_ > bytes_max && !entries_.empty() && entries_.front().zxid <= until) {
    bytes_ -= entries_.front().payload->size() + entry_bytes;
    start_ = entries_.front().zxid;
    entries_.pop_front();
  }
}

}  // namespace squall::zookeeper
