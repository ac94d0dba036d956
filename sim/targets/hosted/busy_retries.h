// Recognises a server that repeats one request without a backoff, as a KRaft node does while it knows no leader.
//
// On a real machine its CPU limits such a loop. In virtual time the loop would cost many CPU-seconds for each second.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/time.h"

namespace squall::scenarios {

// One for each connection that the server has opened.
class BusyRetries {
 public:
  // Call it for each write. Returns how long the next one is to be held back.
  [[nodiscard]] Duration note(ByteView request, Instant now) {
    const bool is_small = request.size() > head_bytes && request.size() <= request_bytes_max;
    const ByteView body = is_small ? request.subspan(head_bytes) : ByteView{};
    repeats_ = is_small && now < busy_until_ && std::ranges::equal(body, last_body_) ? repeats_ + 1 : 0;
    last_body_.assign(body.begin(), body.end());
    const Duration hold = repeats_ < free_repeats ? Duration{} : backoff;
    busy_until_ = now + (repeats_ < free_repeats ? busy_interval : 2 * backoff);
    return hold;
  }

 private:
  static constexpr std::size_t head_bytes = 12;  // up to the end of the correlation id
  static constexpr std::size_t request_bytes_max = 4096;
  static constexpr std::uint64_t free_repeats = 10;
  static constexpr Duration busy_interval = std::chrono::milliseconds{10};
  static constexpr Duration backoff = std::chrono::milliseconds{20};  // the default of controller.quorum.retry.backoff.ms

  ByteBuffer last_body_;
  Instant busy_until_{};
  std::uint64_t repeats_ = 0;
};

}  // namespace squall::scenarios
