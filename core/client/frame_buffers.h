// The buffers that the connections of one thread share. The one that was released last is probably still in the CPU's cache,
// and an idle connection holds none. Their old content is never read, so they cannot affect a simulated run.
#pragma once

#include <cstddef>

#include "core/base/bytes.h"

namespace squall::client {

// A response up to this size stays in its connection's own buffer.
inline constexpr std::size_t small_response_bytes_max = std::size_t{32} << 10;

[[nodiscard]] inline bool is_large_response_buffer(const ByteBuffer& buffer) {
  return buffer.size() > small_response_bytes_max;
}

// A thread keeps at most 16 MiB of idle buffers for responses, which fits a replica fetch of the default size, and 4 MiB for
// requests. This call raises both limits fourfold, for a thread that runs all nodes of a simulation.
void raise_idle_frame_limits();

// Returns a large buffer of at least `size` bytes, with any content.
[[nodiscard]] ByteBuffer take_response_buffer(std::size_t size);
// Takes the memory of a large buffer, and leaves a small one alone. It is also correct to destroy a buffer instead.
void release_response_buffer(ByteBuffer& buffer);

// Returns an empty buffer, which may have capacity.
[[nodiscard]] ByteBuffer take_request_buffer();
void release_request_buffer(ByteBuffer buffer);

}  // namespace squall::client
