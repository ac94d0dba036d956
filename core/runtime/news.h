// News that nobody misses. Each telling is counted: whoever looks, acts on what it saw and only then waits for more does not
// sleep through what came meanwhile.
//
//   const std::uint64_t seen = news.count();
//   act();
//   (void)news.wait_for_more(seen, deadline);  // at once if there was more
#pragma once

#include <cstdint>
#include <utility>

#include "core/runtime/condition.h"

namespace squall::runtime {

class News {
 public:
  explicit News(World& world) : told_{world} {}

  void tell() {
    ++count_;
    told_.notify_all();
  }
  [[nodiscard]] std::uint64_t count() const { return count_; }
  // May wait. False if the deadline came first.
  bool wait_for_more(std::uint64_t seen, Instant deadline = end_of_time) {
    return told_.wait_until(deadline, [&] { return count_ != seen; });
  }
  // May wait, until `holds()`, which is looked at after each telling. False if the deadline came and it is still false.
  template <class Predicate>
  [[nodiscard]] bool wait_until(Instant deadline, Predicate&& holds) {
    return told_.wait_until(deadline, std::forward<Predicate>(holds));
  }

 private:
  Condition told_;
  std::uint64_t count_ = 0;
};

}  // namespace squall::runtime
