// The values that the parts of share groups (KIP-932) exchange.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "core/base/uuid.h"

namespace squall::broker::share {

// One partition as one group consumes it.
struct ShareKey {
  std::string group;
  Uuid topic_id;
  std::int32_t partition = 0;

  auto operator<=>(const ShareKey&) const = default;
  // Its hash selects the partition of `__share_group_state`.
  [[nodiscard]] std::string coordinator_key() const {
    return group + ":" + topic_id.to_string() + ":" + std::to_string(partition);
  }
};

// The values are stored. `acquired` is not: a new leader delivers such records again.
enum class RecordState : std::int8_t { available = 0, acquired = 1, acknowledged = 2, archiving = 3, archived = 4 };

[[nodiscard]] constexpr bool is_finished(RecordState state) {
  return state == RecordState::acknowledged || state == RecordState::archived;
}

// As on the wire.
enum class AcknowledgeType : std::int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

// The offsets from `first` to `last`, both included.
struct StateBatch {
  std::int64_t first = 0;
  std::int64_t last = 0;
  RecordState state = RecordState::available;
  std::int16_t deliveries = 0;

  bool operator==(const StateBatch&) const = default;
  [[nodiscard]] std::int64_t size() const { return last - first + 1; }
};

// The group has not chosen its first offset yet.
inline constexpr std::int64_t no_start = -1;

// The progress of a share partition, or a change of it.
struct Progress {
  std::int64_t start = no_start;  // all earlier records are finished
  std::int32_t finished = -1;     // the finished records from `start` on; -1: unknown
  std::vector<StateBatch> batches{};
};

// Requests and records have the same fields.
template <class Listed>
[[nodiscard]] std::vector<StateBatch> batches_from(const std::vector<Listed>& listed) {
  std::vector<StateBatch> batches;
  batches.reserve(listed.size());
  for (const Listed& one : listed)
    batches.push_back({one.first_offset, one.last_offset, static_cast<RecordState>(one.delivery_state), one.delivery_count});
  return batches;
}

template <class Batches, class Listed>
void list_batches(const Batches& batches, std::vector<Listed>& listed) {
  for (const StateBatch& one : batches)
    listed.push_back({one.first, one.last, static_cast<std::int8_t>(one.state), one.deliveries});
}

// The settings of one group, with the broker's defaults applied.
struct GroupSettings {
  Duration session_timeout = std::chrono::seconds{45};
  Duration heartbeat_interval = std::chrono::seconds{5};
  Duration lock_duration = std::chrono::seconds{30};
  std::int64_t delivery_limit = 5;
  std::int64_t locks_max = 2000;
  bool reads_committed = false;
  bool may_renew = true;
  bool copies_dead_letters = false;
  std::string offset_reset = "latest";
  std::string dead_letter_topic{};  // empty: none
};

}  // namespace squall::broker::share
