// For servers of tests that speak Kafka's protocol.
#pragma once

#include "core/base/bytes.h"
#include "core/runtime/io.h"

namespace squall::tests {

// The next message, without its length. False when there is none any more.
[[nodiscard]] inline bool read_frame(runtime::Connection& connection, ByteBuffer& frame) {
  std::uint8_t length[4];
  if (!runtime::read_exactly(connection, length)) return false;
  frame.resize(static_cast<std::size_t>(load_be<std::int32_t>(length)));
  return runtime::read_exactly(connection, frame).has_value();
}

}  // namespace squall::tests
