#include "sim/world/deferred_bytes.h"

#include <algorithm>
#include <utility>

#include "sim/world/directory.h"

namespace squall::sim {

bool is_ignored_by(const ConnectionObserver* observer, std::size_t side, std::size_t count) {
  if (observer == nullptr) return true;
  const auto* const selective = dynamic_cast<const SelectiveObserver*>(observer);
  return selective != nullptr && selective->ignores(side, count);
}

void DeferredBytes::add(std::uint64_t begin, Extents bytes) { ranges_.push_back({begin, std::move(bytes)}); }

void DeferredBytes::pop(Pipe& pipe, MutableBytes into) {
  for (std::uint64_t at = pipe.read; !into.empty() && !ranges_.empty();) {
    const Range& range = ranges_.front();
    const bool is_deferred = at >= range.begin;
    const MutableBytes part = into.first(std::min<std::uint64_t>(into.size(), (is_deferred ? range.end() : range.begin) - at));
    if (is_deferred) range.bytes.read(part, at - range.begin);
    pipe.bytes.pop(is_deferred ? pipe.bytes.view(0, part.size()) : part);  // popping in place copies nothing
    into = into.subspan(part.size());
    at += part.size();
    if (at == range.end()) ranges_.pop_front();
  }
  pipe.bytes.pop(into);
}

void DeferredBytes::fill_if_rewritten(Pipe& pipe) {
  for (const Pipe::FileRange& sent : pipe.file_ranges) {
    if (ranges_.empty() || sent.begin >= pipe.staged) return;
    if (const auto inode = sent.inode.lock(); !inode || inode->rewrites == sent.rewrites) continue;
    for (const Range& range : std::exchange(ranges_, {})) {
      const std::uint64_t from = std::max(range.begin, pipe.read);
      range.bytes.read(pipe.bytes.view(from - pipe.read, range.end() - from), from - range.begin);
    }
  }
}

}  // namespace squall::sim
