// The bytes of one chunk of a file. What nobody has touched for long may be packed: a cluster's servers hold the same logs and
// snapshots many times over, and seldom look back. Equal packed chunks usually share their memory.
#pragma once

#include <cstdint>
#include <memory>

#include "core/base/bytes.h"

namespace squall::sim {

class Chunk {
 public:
  [[nodiscard]] std::size_t size() const { return packed_ != nullptr ? packed_->unpacked_size : bytes_.size(); }
  // A packed chunk stays packed, and the result is then valid until the next call for another chunk.
  [[nodiscard]] const ByteBuffer& bytes() const { return packed_ != nullptr ? unpacked() : bytes_; }
  // Unpacks them.
  [[nodiscard]] ByteBuffer& bytes() {
    if (packed_ != nullptr) unpack();
    return bytes_;
  }
  // Unless it would save little.
  void pack();

  std::uint32_t residency = 0;  // its place in the page cache; 0: none

 private:
  struct Packed {
    std::uint64_t id = 0;  // unique in the process
    std::size_t unpacked_size = 0;
    ByteBuffer bytes;
  };

  void unpack();
  [[nodiscard]] const ByteBuffer& unpacked() const;

  ByteBuffer bytes_;                      // shorter than a chunk where the rest is zeros; empty while they are packed
  std::shared_ptr<const Packed> packed_;  // null unless they are
};

}  // namespace squall::sim
