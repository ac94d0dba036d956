#include "core/client/frame_buffers.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

namespace squall::client {
namespace {

// Each list has the newest buffer last.
struct IdleFrameBuffers {
  std::vector<ByteBuffer> requests;
  std::vector<ByteBuffer> responses;  // They keep their size, because growing a vector fills it with zeros.
  std::size_t response_bytes = 0;
};
thread_local IdleFrameBuffers idle_frames;  // allowed: an allocator's cache

}  // namespace

ByteBuffer take_response_buffer(std::size_t size) {
  size = std::bit_ceil(std::max(size, 4 * small_response_bytes_max));
  std::vector<ByteBuffer>& idle = idle_frames.responses;
  const auto found = std::find_if(idle.rbegin(), idle.rend(), [size](const ByteBuffer& one) { return one.size() == size; });
  if (found == idle.rend()) return ByteBuffer(size);
  ByteBuffer buffer = std::move(*found);
  idle.erase(std::next(found).base());
  idle_frames.response_bytes -= buffer.capacity();
  return buffer;
}

void release_response_buffer(ByteBuffer& buffer) {
  constexpr std::size_t idle_bytes_max = std::size_t{64} << 20;
  if (!is_large_response_buffer(buffer)) return;
  std::vector<ByteBuffer>& idle = idle_frames.responses;
  idle_frames.response_bytes += buffer.capacity();
  idle.push_back(std::exchange(buffer, {}));
  for (; idle_frames.response_bytes > idle_bytes_max; idle.erase(idle.begin()))
    idle_frames.response_bytes -= idle.front().capacity();
}

ByteBuffer take_request_buffer() {
  std::vector<ByteBuffer>& idle = idle_frames.requests;
  if (idle.empty()) return {};
  ByteBuffer buffer = std::move(idle.back());
  idle.pop_back();
  return buffer;
}

void release_request_buffer(ByteBuffer buffer) {
  constexpr std::size_t idle_count_max = 8;
  constexpr std::size_t capacity_max = std::size_t{4} << 20;
  std::vector<ByteBuffer>& idle = idle_frames.requests;
  buffer.clear();
  if (idle.size() < idle_count_max && buffer.capacity() <= capacity_max) idle.push_back(std::move(buffer));
}

}  // namespace squall::client
