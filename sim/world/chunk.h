// The bytes of one chunk of a file. What nobody has touched for long may be packed: a cluster's servers hold the same logs and
// snapshots many times over, and seldom look back.
#pragma once

#include <cstdint>

#include "core/base/bytes.h"

namespace squall::sim {

class Chunk {
 public:
  [[nodiscard]] std::size_t size() const { return packed_from_ != 0 ? packed_from_ : bytes_.size(); }
  // Unpacks them.
  [[nodiscard]] const ByteBuffer& bytes() const {
    if (packed_from_ != 0) unpack();
    return bytes_;
  }
  [[nodiscard]] ByteBuffer& bytes() {
    if (packed_from_ != 0) unpack();
    return bytes_;
  }
  // Unless it would save little.
  void pack();

  std::uint32_t residency = 0;  // its place in the page cache; 0: none

 private:
  void unpack() const;

  mutable ByteBuffer bytes_;               // shorter than a chunk where the rest is zeros
  mutable std::uint32_t packed_from_ = 0;  // so many bytes are packed in `bytes_`; 0: they are not
};

}  // namespace squall::sim
