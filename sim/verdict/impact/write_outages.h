// The write outages of one producer on one partition: times in which it had records to deliver and got no acknowledgement.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {

struct OutageLog {
  static constexpr std::size_t listed_max = 256;  // then the shorter half is dropped

  Duration longest{};
  std::vector<std::pair<Instant, Instant>> listed;

  void add(Instant begin, Instant end) {
    longest = std::max(longest, end - begin);
    if (end - begin >= listed_outage_min) list(begin, end);
  }
  void merge(const OutageLog& other) {
    longest = std::max(longest, other.longest);
    for (const auto& [begin, end] : other.listed) list(begin, end);
  }

 private:
  void list(Instant begin, Instant end);
};

class WriteOutages {
 public:
  // The producer holds a record back for `linger` by choice: that is latency, not an outage.
  explicit WriteOutages(Duration linger) : linger_{linger} {}

  void sent(Instant now) {
    if (pending_++ > 0) return;
    busy_since_ = now + linger_;
    if (!since_) since_ = busy_since_;
  }

  // `next_sent` is when the producer sent the record after the acknowledged one, or `now` if it has not.
  void acknowledged(Instant now, Instant next_sent) {
    close(now);
    if (--pending_ > 0) since_ = std::max(now, next_sent + linger_);
  }

  // A failure does not end an outage: it goes on if the next record fails or waits too.
  void failed(Instant now) {
    --pending_;
    last_failure_ = now;
  }

  // The client no longer waits, but has learned nothing about an earlier failure.
  void withdrawn(Instant now) {
    if (!last_failure_) return acknowledged(now, now);
    failed(end_of_open(now));
  }

  // The client pauses by choice for so long. After a failure, its pauses are part of the outage.
  void postpone(Duration time) {
    busy_since_ += time;
    if (since_ && !last_failure_) *since_ += time;
  }

  // Ends the open outage, as when the producer exits.
  void close(Instant now) {
    if (since_) log_.add(*since_, end_of_open(now));
    since_.reset();
    last_failure_.reset();
  }

  // Includes the open outage.
  [[nodiscard]] Duration longest(Instant now) const {
    return since_ ? std::max(log_.longest, end_of_open(now) - *since_) : log_.longest;
  }
  // No outage that is open or yet to come begins earlier.
  [[nodiscard]] Instant earliest_begin(Instant now) const { return std::min(now, since_.value_or(now)); }
  [[nodiscard]] const OutageLog& log() const { return log_; }

 private:
  // The idle time after a failure counts only once the next record shows that the partition is still unavailable.
  [[nodiscard]] Instant end_of_open(Instant now) const {
    if (!last_failure_) return now;
    const bool just_resumed = busy_since_ >= *last_failure_ && now - busy_since_ < listed_outage_min;
    return pending_ == 0 || just_resumed ? *last_failure_ : now;
  }

  Duration linger_;
  std::int64_t pending_ = 0;
  Instant busy_since_{};
  std::optional<Instant> since_;
  std::optional<Instant> last_failure_;
  OutageLog log_;
};

}  // namespace squall::scenarios
