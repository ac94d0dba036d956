// The faults of one kind that currently affect one node, disk or link, oldest first.
//
// A fault never sets or restores a value. It adds its own entry and later removes it, and the owner computes the value from
// the entries that remain. So faults may overlap, and may end in any order.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/assert.h"
#include "sim/world/ledger.h"

namespace squall::sim {

template <class Effect = std::monostate>
class ActiveFaults {
 public:
  struct Entry {
    FaultId id = 0;
    Effect effect{};
  };

  void add(FaultId id, Effect effect = {}) {
    SQUALL_ASSERT(id != 0 && !contains(id), "a fault has one entry");
    entries_.push_back({id, std::move(effect)});
  }
  // False if the fault has already ended.
  bool remove(FaultId id) {
    return std::erase_if(entries_, [id](const Entry& entry) { return entry.id == id; }) > 0;
  }
  void clear() { entries_.clear(); }

  [[nodiscard]] bool empty() const { return entries_.empty(); }
  [[nodiscard]] bool contains(FaultId id) const { return std::ranges::count(entries_, id, &Entry::id) > 0; }
  [[nodiscard]] auto begin() { return entries_.begin(); }
  [[nodiscard]] auto end() { return entries_.end(); }
  [[nodiscard]] auto begin() const { return entries_.begin(); }
  [[nodiscard]] auto end() const { return entries_.end(); }

  // The greatest effect by `is_weaker`, and of equal ones the newest. `healthy` if there is no fault.
  template <class Order = std::less<>>
  [[nodiscard]] Effect strongest(Effect healthy, Order is_weaker = {}) const {
    const Effect* found = nullptr;
    for (const Entry& entry : entries_) {
      if (found == nullptr || !is_weaker(entry.effect, *found)) found = &entry.effect;
    }
    return found == nullptr ? healthy : *found;
  }
  [[nodiscard]] Effect lowest(Effect healthy) const { return strongest(healthy, std::greater<>{}); }
  [[nodiscard]] Effect newest(Effect healthy) const { return empty() ? healthy : entries_.back().effect; }

 private:
  std::vector<Entry> entries_;
};

}  // namespace squall::sim
