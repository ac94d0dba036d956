// Keeps work that grows with the number of groups or producers from stalling the logic thread. Work on shared state runs in
// slices, and work on private data runs as a job. Small amounts run at once, and never wait.
#pragma once

#include <chrono>
#include <cstddef>
#include <utility>

#include "core/runtime/job.h"
#include "core/runtime/world.h"

namespace squall::runtime {

// For items that take less than a microsecond each.
inline constexpr std::size_t items_per_slice = 2048;

class Pacer {
 public:
  explicit Pacer(World& world) : world_{world} {}

  // Whether the next `step` waits.
  [[nodiscard]] bool is_due() const { return items_ >= items_per_slice; }
  // May wait. Call it before working on `items` more. Any shared state may have changed when it returns.
  void step(std::size_t items = 1) {
    if (is_due()) {
      items_ = 0;
      world_.yield();
    }
    items_ += items;
  }

 private:
  World& world_;
  std::size_t items_ = 0;
};

// May wait. Visits an ordered map that may change meanwhile. A key that stays in it is visited exactly once. `visit` must not
// wait. `find_map` is called again after each wait; if it returns null, the walk ends with false.
template <class FindMap, class Visit>
bool for_each_paced(Pacer& pacer, const FindMap& find_map, const Visit& visit) {
  const auto* map = find_map();
  if (map == nullptr) return false;
  for (auto at = map->begin(); at != map->end();) {
    if (pacer.is_due()) {
      const auto key = at->first;
      pacer.step(0);
      map = find_map();
      if (map == nullptr) return false;
      at = map->lower_bound(key);
    } else {
      pacer.step();
      visit(at->first, at->second);
      ++at;
    }
  }
  return true;
}

// May wait. Returns `work()`, which follows the rules of a job.
template <class Work>
auto compute_if_large(World& world, std::size_t items, const Work& work) {
  if (items <= items_per_slice) return work();
  return compute(world, std::chrono::microseconds{items}, [&](JobCosts&) { return work(); });
}

// May wait. Frees `value`, which has that many items and shares nothing.
template <class Value>
void dispose(World& world, std::size_t items, Value value) {
  (void)compute_if_large(world, items, [&] {
    value = Value{};
    return true;
  });
}

}  // namespace squall::runtime
