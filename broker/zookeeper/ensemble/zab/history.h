// The transactions that a server has, in their order: the newest of them, as far as they are kept in memory. What lies before
// is in the state that a snapshot holds.
//
// Invariant: zxids rise; all of `entries` are above `start`.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <span>

#include "broker/zookeeper/ensemble/types.h"
#include "core/base/bytes.h"

namespace squall::zookeeper {

// Shared by memory, disk and the links to all followers.
using Payload = std::shared_ptr<const ByteBuffer>;

struct Entry {
  Zxid zxid{};
  Payload payload;
};

class History {
 public:
  // Nothing but a state that holds all up to `start`.
  explicit History(Zxid start = Zxid{0}) : start_{start} {}

  [[nodiscard]] Zxid start() const { return start_; }
  [[nodiscard]] Zxid last() const { return entries_.empty() ? start_ : entries_.back().zxid; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  // The newest that is there and not above `zxid`; `zxid` must not lie before `start`.
  [[nodiscard]] Zxid floor(Zxid zxid) const;
  // The first above `zxid`; null if there is none. Good until the next change.
  [[nodiscard]] const Entry* next(Zxid zxid) const;

  void append(Entry entry);
  // Forgets all above `zxid`, which must be there.
  void truncate(Zxid zxid);
  // Forgets the oldest until at most `bytes_max` are left, but nothing above `until`.
  void trim(Zxid until, std::size_t bytes_max);

 private:
  [[nodiscard]] std::deque<Entry>::const_iterator above(Zxid zxid) const;

  Zxid start_;
  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace squall::zookeeper
