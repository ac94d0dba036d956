#include "core/client/frame_buffers.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

namespace squall::client {
namespace {

struct IdleFrameBuffers {
  std::size_t bytes_max = 0;
  std::size_t bytes = 0;              // of capacity
  std::vector<ByteBuffer> buffers{};  // the newest last

  ByteBuffer take(std::vector<ByteBuffer>::iterator at) {
    ByteBuffer buffer = std::move(*at);
    buffers.erase(at);
    bytes -= buffer.capacity();
    return buffer;
  }
  void keep(ByteBuffer buffer) {
    if (buffer.capacity() > bytes_max) return;
    bytes += buffer.capacity();
    buffers.push_back(std::move(buffer));
    while (bytes > bytes_max) take(buffers.begin());
  }
};

constexpr std::size_t idle_request_bytes_max = std::size_t{4} << 20;
constexpr std::size_t idle_response_bytes_max = std::size_t{16} << 20;
thread_local IdleFrameBuffers idle_requests{.bytes_max = idle_request_bytes_max};    // allowed: an allocator's cache
thread_local IdleFrameBuffers idle_responses{.bytes_max = idle_response_bytes_max};  // allowed: an allocator's cache

}  // namespace

void raise_idle_frame_limits() {
  idle_requests.bytes_max = 4 * idle_request_bytes_max;
  idle_responses.bytes_max = 4 * idle_response_bytes_max;
}

// Growing a vector fills it with zeros, so a buffer keeps its size, and grows only as far as a response needs.
ByteBuffer take_response_buffer(std::size_t size) {
  size = std::max(size, small_response_bytes_max + 1);
  const std::size_t capacity = std::bit_ceil(std::max(size, 4 * small_response_bytes_max));
  std::vector<ByteBuffer>& idle = idle_responses.buffers;
  const auto found =
      std::find_if(idle.rbegin(), idle.rend(), [&](const ByteBuffer& one) { return one.capacity() == capacity; });
  ByteBuffer buffer = found == idle.rend() ? ByteBuffer{} : idle_responses.take(std::next(found).base());
  buffer.reserve(capacity);
  if (buffer.size() < size) buffer.resize(size);
  return buffer;
}

void release_response_buffer(ByteBuffer& buffer) {
  if (is_large_response_buffer(buffer)) idle_responses.keep(std::exchange(buffer, {}));
}

ByteBuffer take_request_buffer() {
  return idle_requests.buffers.empty() ? ByteBuffer{} : idle_requests.take(idle_requests.buffers.end() - 1);
}

void release_request_buffer(ByteBuffer buffer) {
  constexpr std::size_t idle_count_max = 8;
  buffer.clear();
  if (idle_requests.buffers.size() < idle_count_max) idle_requests.keep(std::move(buffer));
}

}  // namespace squall::client
