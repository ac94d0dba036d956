// Bytes of send_file that are generated straight into the reader's buffer. Until then, their place in the pipe is unfilled.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/base/bytes.h"
#include "core/base/fifo.h"
#include "sim/world/extents.h"
#include "sim/world/stream.h"
#include "sim/world/traffic.h"

namespace squall::sim {

// An observer that does not read every byte. Nothing is deferred on a connection with any other observer.
class SelectiveObserver : public ConnectionObserver {
 public:
  // Whether `written` would read none of the side's next `count` bytes. If so, it may get unfilled memory in their place.
  [[nodiscard]] virtual bool ignores(std::size_t side, std::size_t count) const = 0;
};

// `observer` may be null.
[[nodiscard]] bool is_ignored_by(const ConnectionObserver* observer, std::size_t side, std::size_t count);

// Belongs to the reader of one pipe.
class DeferredBytes {
 public:
  // `begin` is a stream position after all earlier ranges.
  void add(std::uint64_t begin, Extents bytes);
  // Like `pipe.bytes.pop`. The caller then advances `pipe.read`.
  void pop(Pipe& pipe, MutableBytes into);
  // Fills the pipe if `reread_file_ranges` is about to overwrite some of it.
  void fill_if_rewritten(Pipe& pipe);

 private:
  struct Range {
    std::uint64_t begin = 0;
    Extents bytes;

    [[nodiscard]] std::uint64_t end() const { return begin + bytes.size(); }
  };
  Fifo<Range> ranges_;  // Invariant: each ends after `pipe.read`.
};

}  // namespace squall::sim
