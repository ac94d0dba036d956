#include "broker/zookeeper/wire/jute.h"

#include "core/base/assert.h"

namespace squall::zookeeper {

void JuteReader::fail(std::string_view what) {
  if (failed()) return;
  failure_ = what;
  rest_ = {};
}

std::int32_t JuteReader::length() {
  const auto length = integer<std::int32_t>();
  if (length >= -1) return length;
  fail("a negative length");
  return 0;
}

ByteView JuteReader::take(std::int32_t length) {
  if (length <= 0) return {};
  const auto size = static_cast<std::size_t>(length);
  if (size > rest_.size()) {
    fail("a length points beyond the end");
    return {};
  }
  const ByteView taken = rest_.first(size);
  rest_ = rest_.subspan(size);
  return taken;
}

void JuteReader::value(std::string& out) {
  const std::int32_t size = length();
  if (size < 0) fail("a required string is null");
  out = as_text(take(size));
}

void JuteReader::value(ByteBuffer& out) {
  const ByteView view = take(length());
  out.assign(view.begin(), view.end());
}

void JuteReader::value(std::optional<ByteBuffer>& out) {
  const std::int32_t size = length();
  if (size < 0) {
    out.reset();
  } else {
    const ByteView view = take(size);
    out.emplace(view.begin(), view.end());
  }
}

void JuteReader::value(std::optional<bool>& out) {
  out.reset();
  if (!rest_.empty()) out = integer<std::uint8_t>() != 0;
}

void JuteWriter::length(std::size_t length) {
  SQUALL_ASSERT(length <= INT32_MAX, "a length has 32 bits");
  integer(static_cast<std::int32_t>(length));
}

void JuteWriter::bytes(ByteView value) {
  length(value.size());
  buffer_.insert(buffer_.end(), value.begin(), value.end());
}

void JuteWriter::value(const std::optional<ByteBuffer>& value) {
  if (value) {
    bytes(*value);
  } else {
    integer<std::int32_t>(-1);
  }
}

void JuteWriter::value(const std::optional<bool>& value) {
  if (value) integer<std::uint8_t>(*value ? 1 : 0);
}

}  // namespace squall::zookeeper
