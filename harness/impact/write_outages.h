// The write outages of one producer on one partition: times in which it had records to deliver and got no acknowledgement.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "harness/impact/impact.h"

namespace squall::scenarios {

struct OutageLog {
  Duration longest{};
  std::vector<std::pair<Instant, Instant>> listed;

  void add(Instant begin, Instant end) {
    longest = std::max(longest, end - begin);
    if (end - begin >= listed_outage_min) listed.emplace_back(begin, end);
  }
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
