#include "core/protocol/writer.h"

#include <algorithm>

namespace squall::protocol {

void Writer::grow(std::size_t size) {
  const std::size_t written = position();
  // A window of some size, not all the capacity: growing fills with zeros.
  buffer_.resize(written + size + std::clamp<std::size_t>(written / 2, 256, large_bytes));
  begin_ = buffer_.data();
  cursor_ = begin_ + written;
  end_ = begin_ + buffer_.size();
}

// Unlike `grow`, this does not zero the memory first.
void Writer::append_large(ByteView bytes) {
  finish();
  if (const std::size_t needed = buffer_.size() + bytes.size() + 2 * large_bytes; needed > buffer_.capacity()) {
    buffer_.reserve(std::max(needed, 2 * buffer_.size()));
  }
  buffer_.insert(buffer_.end(), bytes.begin(), bytes.end());
  begin_ = buffer_.data();
  cursor_ = end_ = begin_ + buffer_.size();
}

void Writer::fail(std::string_view field, std::string_view what) {
  if (failed_) return;
  failed_ = true;
  error_ = {.field = field, .what = what};
}

void Writer::rewind(Mark begin) {
  failed_ = false;
  cursor_ = begin_ + begin.position;
  while (splices_.size() > begin.splices) {
    external_bytes_ -= splices_.back().bytes;
    splices_.pop_back();
  }
  finish();
}

void Writer::string(const std::optional<std::string>& value, bool compact, bool nullable, std::string_view field) {
  if (value) return string(*value, compact, field);
  null_length(compact, false, nullable, field);
}

void Writer::bytes(ByteView value, bool compact, std::string_view field) {
  length_32(value.size(), compact, field);
  if (!failed_) raw(value);
}

void Writer::bytes(const std::optional<ByteBuffer>& value, bool compact, bool nullable, std::string_view field) {
  if (value) return bytes(*value, compact, field);
  null_length(compact, true, nullable, field);
}

void Writer::splice(std::uint64_t bytes, bool compact, std::string_view field) {
  length_32(bytes, compact, field);
  if (failed_) return;
  splices_.push_back({.position = position(), .bytes = bytes});
  external_bytes_ += bytes;
}

void Writer::end_tagged(Mark begin) {
  const std::size_t written = position() - begin.position - 1;
  std::uint64_t length = written;
  for (std::size_t i = begin.splices; i < splices_.size(); ++i) length += splices_[i].bytes;
  if (length > length_max) return fail("tagged field", "is longer than a 32-bit length can say");
  const std::size_t extra = unsigned_varint_size(static_cast<std::uint32_t>(length)) - 1;
  if (extra > 0) {
    (void)advance(extra);
    std::uint8_t* body = begin_ + begin.position + 1;
    std::memmove(body + extra, body, written);
    for (std::size_t i = begin.splices; i < splices_.size(); ++i) splices_[i].position += extra;
  }
  write_unsigned_varint(begin_ + begin.position, static_cast<std::uint32_t>(length));
}

}  // namespace squall::protocol
