// Lets a broker give out producer ids before it has opened all logs of a directory (docs/internals/log.md).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace squall::log {

// Invariant: no log knows a producer id above the bound in its directory's manifest. A running broker can ensure that only for
// its own ids, which it stores before it gives them out. If ids have other sources, only a shutdown stores a bound.
// The old one is removed in the background when the metadata first shows such a source.
struct ProducerIdBound {
  std::optional<std::int64_t> at_start;
  std::int64_t given_out = -1;      // so far
  std::int64_t written = -1;        // `given_out` before the last write that succeeded
  std::size_t logs_max = SIZE_MAX;  // a directory with more logs stores the bound
  bool is_stored = false;           // a manifest may have it, so it must be kept up to date
  bool left_logs_unopened = false;  // at the start
  bool has_other_sources = false;   // other brokers, or cluster links
  bool has_new_block = false;       // since the start
  bool needs_write = false;
  bool is_writing = false;

  [[nodiscard]] bool may_hide_ids_from(std::int64_t first) const { return at_start ? *at_start >= first : left_logs_unopened; }

  // The bound for a manifest, if it may have one. `highest_known` covers the open logs.
  [[nodiscard]] std::optional<std::int64_t> to_store(std::int64_t highest_known, bool are_all_open, bool are_closed) const {
    if (!is_stored || (has_other_sources && !are_closed) || (!at_start && !are_all_open)) return std::nullopt;
    const bool is_superseded = are_all_open && has_new_block;
    return std::max({highest_known, given_out, is_superseded ? -1 : at_start.value_or(-1)});
  }
};

}  // namespace squall::log
