// Skips the handshake of simulated TLS in the bytes of a connection. What follows it is not encrypted.
//
// Each side sends records of a five-byte header, whose last two bytes are the length. The server then sends one more byte.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/bytes.h"

namespace squall::scenarios {

class HandshakeFilter {
 public:
  // Side 0 is the client. Returns the part of `bytes` that belongs to Kafka's protocol.
  [[nodiscard]] ByteView skip(std::size_t side, ByteView bytes) {
    constexpr std::uint8_t record_start = 0x16;  // no Kafka frame is so large that it starts with this
    constexpr std::size_t header_bytes = 5;
    Side& state = sides_.at(side);
    for (; !state.done && !bytes.empty(); bytes = bytes.subspan(1)) {
      if (state.seen == 0 && bytes.front() != record_start) {
        state.done = true;
        if (side == 0 || !state.had_record) break;
        continue;
      }
      state.had_record = true;
      ++state.seen;
      if (state.seen > header_bytes - 2 && state.seen <= header_bytes) state.length = state.length << 8 | bytes.front();
      if (state.seen == header_bytes + state.length) state.seen = state.length = 0;
    }
    return bytes;
  }

 private:
  struct Side {
    std::size_t seen = 0;  // of the current record
    std::size_t length = 0;
    bool had_record = false;
    bool done = false;
  };
  std::array<Side, 2> sides_{};
};

}  // namespace squall::scenarios
