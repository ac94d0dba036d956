// How far the nodes' wall clocks have been from the true time. The rules about ages and timeouts allow for that.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "core/base/time.h"

namespace squall::scenarios {

struct OffsetBounds {
  Duration lowest = Duration::max();
  Duration highest = Duration::min();

  void add(const OffsetBounds& other) { *this = {std::min(lowest, other.lowest), std::max(highest, other.highest)}; }
  bool operator==(const OffsetBounds&) const = default;
};

// Wall clocks minus the true time.
struct ClockOffsets {
  OffsetBounds servers{};
  OffsetBounds nodes{};  // clients too
  bool operator==(const ClockOffsets&) const = default;
};

class ClockHistory {
 public:
  // Call just before and just after a clock changes, and before a query.
  void note(Instant now, const ClockOffsets& offsets) {
    if (changes_.empty() || changes_.back().second != offsets) changes_.emplace_back(now, offsets);
  }
  [[nodiscard]] ClockOffsets since(Instant time) const {
    if (changes_.empty()) return {{{}, {}}, {{}, {}}};
    ClockOffsets all;
    for (auto change = changes_.rbegin(); change != changes_.rend(); ++change) {
      all.servers.add(change->second.servers);
      all.nodes.add(change->second.nodes);
      if (change->first < time) break;
    }
    return all;
  }
  // The longest time that servers can have measured between `from` and `now`.
  [[nodiscard]] Duration elapsed(Instant from, Instant now) const {
    const OffsetBounds servers = since(from).servers;
    return now - from + servers.highest - servers.lowest;
  }
  // The highest age that a server can have seen until `now` of a timestamp that any node took at `from`.
  [[nodiscard]] Duration age(Instant from, Instant now) const {
    const ClockOffsets offsets = since(from);
    return now - from + offsets.servers.highest - offsets.nodes.lowest;
  }

 private:
  std::vector<std::pair<Instant, ClockOffsets>> changes_;
};

// Returns the history up to now.
using ClockSource = std::function<const ClockHistory&()>;

inline const ClockHistory& exact_clocks() {
  static const ClockHistory none;
  return none;
}

}  // namespace squall::scenarios
