// A byte string stored as ranges of sources (a piece table). Copies and slices share the sources, and cost O(ranges).
#pragma once

#include <cstdint>
#include <vector>

#include "core/base/bytes.h"
#include "sim/world/byte_source.h"

namespace squall::sim {

class Extents {
 public:
  Extents() = default;
  explicit Extents(ByteBuffer bytes);
  Extents(const SourcePosition& from, std::uint64_t length) { push(from, length); }

  [[nodiscard]] std::uint64_t size() const { return extents_.empty() ? 0 : extents_.back().end; }
  [[nodiscard]] bool empty() const { return extents_.empty(); }

  // In these three, the bytes from size() on are zeros.
  void read(MutableBytes into, std::uint64_t at) const;
  [[nodiscard]] ByteBuffer copy(std::uint64_t at, std::uint64_t length) const;
  [[nodiscard]] Extents slice(std::uint64_t at, std::uint64_t length) const;
  // The number of equal bytes at the start of both.
  [[nodiscard]] std::uint64_t common_prefix(const Extents& other) const;
  // Whether one source generates the whole range.
  [[nodiscard]] bool is_generated(std::uint64_t at, std::uint64_t length) const;
  // The number of bytes that are held in memory.
  [[nodiscard]] std::uint64_t held_bytes() const;

  // Keeps only a reference for each frame that `catalog` can generate. A frame may span calls. `catalog` may be null.
  void append(ByteView bytes, FrameCatalog* catalog);
  // Overwrites or extends. A gap before `at` is filled with zeros.
  void write(const Extents& bytes, std::uint64_t at);
  void resize(std::uint64_t length);

 private:
  struct Extent {
    std::uint64_t end = 0;
    SourcePosition from;  // zeros without a source
  };

  [[nodiscard]] std::size_t index_of(std::uint64_t at) const;
  [[nodiscard]] std::uint64_t start_of(std::size_t index) const { return index == 0 ? 0 : extents_[index - 1].end; }
  void push(const SourcePosition& from, std::uint64_t length);
  void push_all(const Extents& bytes);
  [[nodiscard]] bool push_frame(ByteView frame, FrameCatalog& catalog);

  std::vector<Extent> extents_;   // Invariant: the ends rise strictly.
  std::uint64_t open_frame_ = 0;  // the bytes of an incomplete frame at the end
};

}  // namespace squall::sim
