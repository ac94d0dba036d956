// A set of offsets, stored as ranges. A corrupt base offset can be arbitrarily high, so a bitmap would have no bound.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>

namespace squall::scenarios {

class OffsetRanges {
 public:
  // Adds [from, to). Returns how many of these offsets were in the set already.
  std::int64_t add(std::int64_t from, std::int64_t to) {
    if (from >= to) return 0;
    auto range = ends_.upper_bound(from);
    if (range != ends_.begin() && std::prev(range)->second >= from) --range;
    std::int64_t known = 0;
    std::int64_t start = from;
    std::int64_t end = to;
    for (; range != ends_.end() && range->first <= to; range = ends_.erase(range)) {
      known += std::min(to, range->second) - std::max(from, range->first);
      start = std::min(start, range->first);
      end = std::max(end, range->second);
    }
    ends_.emplace(start, end);
    return known;
  }

  void remove_from(std::int64_t floor) {
    ends_.erase(ends_.lower_bound(floor), ends_.end());
    if (!ends_.empty()) ends_.rbegin()->second = std::min(ends_.rbegin()->second, floor);
  }

  // The end of each range, by its start.
  [[nodiscard]] const std::map<std::int64_t, std::int64_t>& ranges() const { return ends_; }

  // The lowest offset at or above `from` that is not in the set.
  [[nodiscard]] std::int64_t first_absent(std::int64_t from) const {
    const auto after = ends_.upper_bound(from);
    return after == ends_.begin() ? from : std::max(from, std::prev(after)->second);
  }

  [[nodiscard]] bool contains(std::int64_t offset) const { return first_absent(offset) != offset; }

 private:
  std::map<std::int64_t, std::int64_t> ends_;  // by start; no two ranges touch
};

}  // namespace squall::scenarios
