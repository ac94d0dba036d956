// A value for every index from 0 on, stored as runs of equal values. All start as `T{}`.
//
// Access near the previous one costs O(1), other lookups O(log runs). Splitting or joining runs costs O(later runs).
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "core/base/assert.h"

namespace squall {

template <class T>
class RunMap {
 public:
  [[nodiscard]] T at(std::int64_t index) const { return index < end() ? runs_[find(index)].value : T{}; }
  // The first index above `index` that has another value; INT64_MAX if there is none.
  [[nodiscard]] std::int64_t run_end(std::int64_t index) const { return index < end() ? runs_[find(index)].end : INT64_MAX; }
  // All values from here on are `T{}`.
  [[nodiscard]] std::int64_t end() const { return end_; }
  [[nodiscard]] std::size_t run_count() const { return runs_.size(); }

  // Assigns to [from, to).
  void set(std::int64_t from, std::int64_t to, const T& value) {
    if (from >= to) return;
    if (from == end_ && from > 0 && runs_.back().value == value) {
      end_ = runs_.back().end = to;
    } else if (run_end(from) < to || at(from) != value) {
      replace(from, to, value);
    }
  }
  void clear_from(std::int64_t index) { set(index, end(), T{}); }

 private:
  struct Run {
    std::int64_t end = 0;
    T value{};
  };

  [[nodiscard]] std::int64_t start_of(std::size_t run) const { return run == 0 ? 0 : runs_[run - 1].end; }
  [[nodiscard]] auto position(std::size_t run) { return runs_.begin() + static_cast<std::ptrdiff_t>(run); }
  // Requires index < end().
  [[nodiscard]] std::size_t find(std::int64_t index) const {
    if (index >= runs_[found_].end || index < start_of(found_)) search(index);
    return found_;
  }
  [[gnu::noinline]] void search(std::int64_t index) const {
    if (index >= runs_[found_].end && index < runs_[found_ + 1].end) {
      ++found_;
    } else {
      found_ = static_cast<std::size_t>(std::ranges::upper_bound(runs_, index, {}, &Run::end) - runs_.begin());
    }
  }
  // Returns the run that starts at `index`, or the number of runs.
  std::size_t split(std::int64_t index) {
    if (index > end_) runs_.push_back({end_ = index, T{}});
    if (index == end_) return runs_.size();
    const std::size_t run = find(index);
    if (start_of(run) == index) return run;
    runs_.insert(position(run), Run{index, runs_[run].value});
    return run + 1;
  }
  [[gnu::noinline]] void replace(std::int64_t from, std::int64_t to, const T& value) {
    SQUALL_ASSERT(from >= 0, "an index is not negative");
    std::size_t first = split(from);
    std::size_t last = split(to) - 1;
    runs_[last].value = value;
    if (first > 0 && runs_[first - 1].value == value) --first;
    if (last + 1 < runs_.size() && runs_[last + 1].value == value) ++last;
    runs_.erase(position(first), position(last));
    if (runs_.back().value == T{}) runs_.pop_back();
    end_ = runs_.empty() ? 0 : runs_.back().end;
    found_ = first < runs_.size() ? first : 0;
  }

  std::vector<Run> runs_;  // Invariant: the ends rise, neighbours differ, and the last value is not `T{}`.
  std::int64_t end_ = 0;
  mutable std::size_t found_ = 0;
};

}  // namespace squall
