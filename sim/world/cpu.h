// The virtual cores of a node: work takes the core that is free first, or waits for it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "core/base/time.h"

namespace squall::sim {

// The cores of a host that runs several nodes. They are shared equally, as by the kernel's scheduler: while more threads are
// runnable than there are cores, every thread is slower in proportion.
class SharedCores {
 public:
  // Long work is done in slices, so that it slows down and speeds up as other threads come and go.
  static constexpr std::uint64_t slice_ps = 1'000'000'000;

  explicit SharedCores(std::uint32_t count) : count_{count} {}

  [[nodiscard]] std::uint32_t count() const { return count_; }
  // Returns the index of a new thread.
  std::size_t add_thread() {
    busy_until_.emplace_back();
    return busy_until_.size() - 1;
  }
  // Returns when `thread` finishes `work` that it starts at `begin`, given the threads that are runnable `now`.
  Instant run(std::size_t thread, Instant now, Instant begin, Duration work) {
    busy_until_[thread] = end_of_time;
    const std::int64_t runnable = std::ranges::count_if(busy_until_, [&](Instant until) { return until > now; });
    return busy_until_[thread] = begin + std::max(work, work * runnable / count_);
  }

 private:
  std::uint32_t count_;
  std::vector<Instant> busy_until_;
};

class VirtualCores {
 public:
  // On a shared `host`, each core of the node is a thread, and the node has no more of them than the host has cores.
  explicit VirtualCores(std::uint32_t count, std::shared_ptr<SharedCores> host = nullptr)
      : free_at_(host ? std::min(count, host->count()) : count), host_{std::move(host)} {
    if (!host_) return;
    first_thread_ = host_->add_thread();
    for (std::size_t core = 1; core < free_at_.size(); ++core) host_->add_thread();
  }

  [[nodiscard]] bool is_shared() const { return host_ != nullptr; }
  // Occupies a core for `work` from the first moment that one is free; returns when it ends.
  Instant occupy(Instant now, Duration work) {
    Instant* first = &free_at_.front();
    for (Instant& core : free_at_) {
      if (core < *first) first = &core;
    }
    const Instant begin = *first > now ? *first : now;
    *first =
        host_ ? host_->run(first_thread_ + static_cast<std::size_t>(first - free_at_.data()), now, begin, work) : begin + work;
    occupied_ += *first - begin;
    return *first;
  }
  [[nodiscard]] std::size_t count() const { return free_at_.size(); }
  // The time for which cores were occupied between the last `clear` and `now`, summed over the cores.
  [[nodiscard]] Duration busy_time(Instant now) const {
    Duration busy = occupied_;
    for (const Instant core : free_at_) busy -= std::max(core - now, Duration{});
    return busy;
  }
  // Idle from now on: the process is gone.
  void clear(Instant now) {
    free_at_.assign(free_at_.size(), now);
    occupied_ = {};
  }
  // No core finishes before `until`: the process stands still.
  void hold(Instant until) {
    for (Instant& core : free_at_) core = core > until ? core : until;
  }
  // As `hold`, but the cores count as busy meanwhile.
  void occupy(Instant now, Instant until) {
    for (const Instant core : free_at_) occupied_ += std::max(until - std::max(core, now), Duration{});
    hold(until);
  }

 private:
  std::vector<Instant> free_at_;
  std::shared_ptr<SharedCores> host_;  // null: the node has a machine to itself
  std::size_t first_thread_ = 0;
  Duration occupied_{};
};

}  // namespace squall::sim
