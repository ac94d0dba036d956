#include "core/log/segment/old_format.h"

#include <zlib.h>

#include <algorithm>
#include <array>

#include "core/log/segment/batch_scanner.h"
#include "core/protocol/record_batch.h"

namespace squall::log {
namespace {

struct OldFrame {
  std::uint64_t end = 0;
  bool is_intact = false;
};

// Nothing unless the magic byte and the length are those of an old message.
runtime::Result<std::optional<OldFrame>> read_old_frame(runtime::File& file, std::uint64_t position, std::uint64_t end) {
  constexpr std::size_t magic_position = 16;
  constexpr std::uint32_t length_min = 14;
  constexpr std::uint64_t piece_bytes = std::uint64_t{256} << 10U;
  std::array<std::uint8_t, magic_position + 1> head{};
  if (position + head.size() > end) return std::nullopt;
  if (const auto read = runtime::pread_full(file, head, position); !read) return std::unexpected(read.error());
  const auto length = load_be<std::uint32_t>(&head[8]);
  const std::uint64_t frame_end = position + protocol::batch_overhead_bytes + length;
  if (head.back() > 1 || length < length_min || frame_end > end) return std::nullopt;
  uLong crc = 0;
  ByteBuffer piece;
  for (std::uint64_t at = position + magic_position; at < frame_end; at += piece.size()) {
    piece.resize(std::min(piece_bytes, frame_end - at));
    const auto read = runtime::pread_full(file, piece, at);
    if (!read) return std::unexpected(read.error());
    crc = ::crc32_z(crc, piece.data(), *read);
  }
  return OldFrame{.end = frame_end, .is_intact = crc == load_be<std::uint32_t>(&head[12])};
}

}  // namespace

runtime::Result<bool> is_old_message(runtime::File& file, std::uint64_t position, std::uint64_t end) {
  const auto frame = read_old_frame(file, position, end);
  if (!frame) return std::unexpected(frame.error());
  return frame->value_or(OldFrame{}).is_intact;
}

runtime::Result<std::optional<std::uint64_t>> find_old_message(runtime::File& file, std::uint64_t end) {
  for (std::uint64_t position = 0;;) {
    BatchScanner scanner{file, position, end};
    for (BatchInfo batch;; position += batch.bytes) {
      const auto more = scanner.next(batch);
      if (!more && more.error().code == LogError::storage_error) return std::unexpected(more.error().io);
      if (!more || !*more) break;
    }
    const auto read = read_old_frame(file, position, end);
    if (!read) return std::unexpected(read.error());
    const std::optional<OldFrame>& frame = *read;
    if (!frame) return std::nullopt;
    if (frame->is_intact) return position;
    position = frame->end;
  }
}

}  // namespace squall::log
