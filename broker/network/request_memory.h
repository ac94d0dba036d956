// The memory that requests may take (`queued.max.request.bytes`): while it is used up, no further request is read, and the
// sockets push back on the clients. As in Kafka one request may overshoot: it is enough that some memory is left.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

#include "core/runtime/metrics.h"
#include "core/runtime/semaphore.h"
#include "core/runtime/wait_queue.h"

namespace squall::broker {

class RequestMemory {
 public:
  // `limit` < 0: none. Several budgets may add to one gauge.
  RequestMemory(runtime::World& world, std::int64_t limit, runtime::Gauge& gauge)
      : limit_{limit}, gauge_{gauge}, waiters_{world}, producers_{world} {}

  // Memory that is given back when this goes.
  class Held {
   public:
    Held() = default;
    Held(RequestMemory& memory, std::int64_t bytes) : memory_{&memory}, bytes_{bytes} {}
    Held(Held&& other) noexcept { *this = std::move(other); }
    Held& operator=(Held&& other) noexcept {
      std::swap(memory_, other.memory_);
      std::swap(bytes_, other.bytes_);
      std::swap(parked_, other.parked_);
      return *this;
    }
    ~Held() {
      if (memory_ != nullptr) memory_->change(-bytes_, -parked_);
    }
    // The request now waits for replicas, and keeps only `bytes`.
    void park(std::size_t bytes) {
      const auto kept = static_cast<std::int64_t>(bytes);
      if (memory_ != nullptr) memory_->change(-std::exchange(bytes_, 0), kept - std::exchange(parked_, kept));
    }

   private:
    RequestMemory* memory_ = nullptr;
    std::int64_t bytes_ = 0;
    std::int64_t parked_ = 0;
  };

  // Memory of requests that wait for replicas holds back only Produce requests: the wait ends through followers' fetches.
  enum class Use : std::uint8_t { produce, other };

  // May wait.
  [[nodiscard]] Held take(std::size_t bytes, Use use) {
    while (is_used_up(use)) (void)(use == Use::produce ? producers_ : waiters_).wait();
    change(static_cast<std::int64_t>(bytes), 0);
    return {*this, static_cast<std::int64_t>(bytes)};
  }
  [[nodiscard]] bool is_limited() const { return limit_ >= 0; }
  [[nodiscard]] bool is_used_up(Use use) const {
    return limit_ >= 0 && active_ + (use == Use::produce ? parked_ : 0) >= std::max<std::int64_t>(limit_, 1);
  }

 private:
  // Wakes one of each kind: of thousands that wait, most would only wait again. A waiter that leaves memory wakes the next.
  void change(std::int64_t active, std::int64_t parked) {
    active_ += active;
    parked_ += parked;
    gauge_.add(active + parked);
    if (!is_used_up(Use::other)) (void)waiters_.wake_one();
    if (!is_used_up(Use::produce)) (void)producers_.wake_one();
  }

  std::int64_t limit_;
  std::int64_t active_ = 0;  // requests that are being read or handled
  std::int64_t parked_ = 0;  // requests that wait for replicas
  runtime::Gauge& gauge_;
  runtime::WaitQueue waiters_;
  runtime::WaitQueue producers_;
};

// What a request takes from all others while it is handled: one of `queued.max.requests`, and memory. One that is to wait gives
// both back first: what it waits for may be a follower's next request.
struct RequestRoom {
  runtime::SemaphoreUnits slot;
  RequestMemory::Held memory;
  // Frees the frame and returns the bytes that the client has sent ahead. Empty if the frame is not the connection's.
  std::function<std::size_t()> drop_frame{};
  // While this is set, the first release records its time in `parked_at`.
  const runtime::World* clock = nullptr;
  Instant parked_at = end_of_time;

  void note_parked() {
    if (clock != nullptr) parked_at = std::exchange(clock, nullptr)->now();
  }
  void release() {
    note_parked();
    slot.release();
    memory = {};
  }
  // For a wait for replicas: `kept_bytes` stay counted until `release`.
  void park(std::size_t kept_bytes) {
    note_parked();
    slot.release();
    memory.park(kept_bytes);
  }
  // The same for a request that may be large: nobody looks at its frame any more, nor at what was decoded as a view of it.
  void park_without_frame(std::size_t kept_bytes) { park(kept_bytes + (drop_frame ? drop_frame() : 0)); }
};

}  // namespace squall::broker
