#include "sim/world/stream.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <vector>

#include "core/base/assert.h"
#include "sim/world/directory.h"

namespace squall::sim {
namespace {

// An empty queue keeps no more. Larger buffers go to the next queue that needs one, while they are still in the CPU's cache.
constexpr std::size_t kept_max = std::size_t{16} << 10;
constexpr std::size_t spare_buffers_max = 16;

struct SpareBuffer {
  std::unique_ptr<std::uint8_t[]> bytes;
  std::size_t capacity = 0;
};

// Their content is never read, so they cannot affect a run.
std::vector<SpareBuffer>& spare_buffers() {
  thread_local std::vector<SpareBuffer> buffers;  // allowed: an allocator's cache
  return buffers;
}

SpareBuffer take_buffer(std::size_t capacity) {
  if (capacity > kept_max && !spare_buffers().empty()) {
    SpareBuffer spare = std::move(spare_buffers().back());
    spare_buffers().pop_back();
    if (spare.capacity >= capacity) return spare;
  }
  return {std::make_unique_for_overwrite<std::uint8_t[]>(capacity), capacity};
}

}  // namespace

// Afterwards at least as much is free behind the bytes as was moved, so that each is moved once on average.
void ByteQueue::make_room(std::size_t count) {
  const std::size_t kept = size();
  if (2 * (kept + count) > capacity_) {
    auto [bigger, capacity] = take_buffer(std::bit_ceil(std::max<std::size_t>(2 * (kept + count), 1024)));
    capacity_ = capacity;
    if (kept > 0) std::memcpy(bigger.get(), bytes_.get() + begin_, kept);
    bytes_ = std::move(bigger);
  } else if (kept > 0) {
    std::memmove(bytes_.get(), bytes_.get() + begin_, kept);
  }
  begin_ = 0;
  end_ = kept;
}

void ByteQueue::pop(MutableBytes into) {
  SQUALL_ASSERT(into.size() <= size(), "only what is there is taken");
  if (into.empty()) return;
  if (into.data() != bytes_.get() + begin_) std::memcpy(into.data(), bytes_.get() + begin_, into.size());
  begin_ += into.size();
  if (begin_ < end_) return;
  clear();
  if (capacity_ > kept_max) {
    if (spare_buffers().size() < spare_buffers_max) spare_buffers().push_back({std::move(bytes_), capacity_});
    bytes_.reset();
    capacity_ = 0;
  }
}

MutableBytes ByteQueue::view(std::size_t offset, std::size_t count) {
  SQUALL_ASSERT(offset + count <= size(), "a view covers only queued bytes");
  return {bytes_.get() + begin_ + offset, count};
}

std::uint64_t Pipe::unsent() const {
  std::uint64_t sum = 0;
  for (const Transfer& transfer : transfers) sum += transfer.bytes + transfer.padding;
  return sum;
}

// Truncation zeroes the rest of the file's last page. Pages after it leave the file and keep their old bytes.
void Pipe::reread_file_ranges() {
  while (!file_ranges.empty() && file_ranges.front().begin < staged) {
    const FileRange& range = file_ranges.front();
    const std::uint64_t from = std::max(range.begin, delivered);
    const std::uint64_t to = std::min(range.end, staged);
    if (const auto inode = range.inode.lock(); inode && inode->rewrites != range.rewrites && from < to) {
      constexpr std::uint64_t page = PageCache::page_bytes;
      const std::uint64_t at = range.file_position + (from - range.begin);
      const std::uint64_t pages_end = (inode->image.size() + page - 1) / page * page;
      if (at < pages_end) inode->image.read(bytes.view(from - read, std::min(to - from, pages_end - at)), at);
    }
    if (range.end > staged) return;
    file_ranges.pop_front();
  }
}

}  // namespace squall::sim
