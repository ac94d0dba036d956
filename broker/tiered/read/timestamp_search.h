// The two ListOffsets searches that look at records. Segments, blocks and batches may be offered in any order. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <utility>

#include "core/base/bytes.h"
#include "core/log/log.h"
#include "core/protocol/record_batch.h"

namespace squall::broker {

class TimestampSearch {
 public:
  [[nodiscard]] static TimestampSearch first_at_or_after(std::int64_t timestamp_ms) { return {timestamp_ms, std::nullopt}; }
  // If several records have the largest timestamp, the first wins.
  [[nodiscard]] static TimestampSearch largest(std::optional<log::TimestampOffset> known) { return {std::nullopt, known}; }

  // Whether records from `offset` on, with timestamps up to `max_timestamp_ms`, can improve the result.
  [[nodiscard]] bool may_improve(std::int64_t max_timestamp_ms, Offset offset) const;
  // Searching the parts in the order of this key leaves the fewest that may improve the result.
  [[nodiscard]] std::pair<std::int64_t, Offset> order(std::int64_t max_timestamp_ms, Offset offset) const {
    return {target_ms_ || max_timestamp_ms < 0 ? 0 : -max_timestamp_ms, offset};
  }
  // Considers the records [from, to) of verified batches. May run as a job.
  std::expected<void, protocol::BatchError> scan(ByteView batches, Offset from, Offset to);
  [[nodiscard]] const std::optional<log::TimestampOffset>& result() const { return best_; }

 private:
  TimestampSearch(std::optional<std::int64_t> target_ms, std::optional<log::TimestampOffset> best)
      : target_ms_{target_ms}, best_{best} {}

  std::optional<std::int64_t> target_ms_;
  std::optional<log::TimestampOffset> best_;
};

}  // namespace squall::broker
