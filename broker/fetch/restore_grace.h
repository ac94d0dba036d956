// Decides which followers a leader serves from remote storage instead of making them restore again.
//
// Local retention can pass a restore point before the follower fetches there, and under steady writes it can do so every time.
// A follower that has restored may therefore copy remote records for a grace period.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "broker/partition/core/types.h"
#include "core/base/time.h"
#include "core/base/types.h"

namespace squall::broker {

class RestoreGrace {
 public:
  // Starts at the first fetch that needs it, so the time that the restore takes does not count.
  static constexpr Duration period = std::chrono::seconds{10};
  // The period ends early if the follower's backlog does not shrink in this time. Another restore may then be faster.
  static constexpr Duration progress_interval = std::chrono::seconds{2};
  // A follower that has not used its grace period after this time is forgotten.
  static constexpr Duration unused_max = std::chrono::minutes{10};

  struct Follower {
    ReplicaKey partition;
    NodeId id;
    auto operator<=>(const Follower&) const = default;
  };

  // The follower gets OFFSET_MOVED_TO_TIERED_STORAGE for `fetch_offset`.
  void restore_requested(Instant now, const Follower& follower, Offset fetch_offset);
  // Whether to serve a fetch of remote records. Starts the grace period if the follower has restored.
  [[nodiscard]] bool admit(Instant now, const Follower& follower, Offset fetch_offset, Offset local_start);
  void caught_up(const Follower& follower) {
    if (!entries_.empty()) entries_.erase(follower);
  }

 private:
  struct Entry {
    Offset rejected_offset = no_offset;  // a fetch above this offset shows that the follower has restored
    Instant expires{};
    std::optional<Instant> measured_at{};  // empty until the period starts
    std::int64_t backlog = 0;              // the remote records that the follower lacked then
  };

  std::map<Follower, Entry> entries_;
  Instant next_sweep_{};
};

}  // namespace squall::broker
