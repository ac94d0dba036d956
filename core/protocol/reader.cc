#include "core/protocol/reader.h"

#include <algorithm>

#include "core/base/short_text.h"

namespace squall::protocol {

void Reader::fail(std::string_view what) {
  if (failed_) return;
  failed_ = true;
  error_ = {.what = what, .position = position()};
  cursor_ = end_;
}

const std::uint8_t* Reader::padded(MutableBytes spare) const {
  std::ranges::fill(std::ranges::copy(rest(), spare.begin()).out, spare.end(), std::uint8_t{0});
  return spare.data();
}

void Reader::pass_numbers(std::size_t size) {
  if (size > remaining()) return fail("ends inside a number");
  cursor_ += size;
}

std::uint32_t Reader::long_varint() {
  std::uint32_t value = 0;
  const std::uint8_t* after = read_unsigned_varint(cursor_, end_, value);
  if (after == nullptr) {
    fail("not an unsigned varint of 32 bits");
    return 0;
  }
  cursor_ = after;
  return value;
}

void Reader::skip_some_tagged_fields() {
  for (std::uint32_t fields = unsigned_varint(); fields > 0 && !failed_; --fields) {
    (void)unsigned_varint();
    (void)take(unsigned_varint());
  }
}

std::int64_t Reader::reject_length(std::int64_t length) {
  fail(length == -1 ? "null where there must be a value" : "a negative length");
  return 0;
}

void Reader::text(std::string& out, std::int64_t length) {
  if (length > static_cast<std::int64_t>(string_bytes_max)) fail("a string of more than 32,767 bytes");
  assign_text(out, as_text(take(static_cast<std::size_t>(length))));  // keeps its memory
}

void Reader::string(std::optional<std::string>& out, bool compact, bool nullable) {
  const std::int64_t length = length_16(compact, nullable);
  if (length < 0) {
    out.reset();
  } else {
    if (!out) out.emplace();
    text(*out, length);
  }
}

void Reader::bytes(ByteBuffer& out, bool compact) {
  const ByteView view = take(static_cast<std::size_t>(length_32(compact, false)));
  out.assign(view.begin(), view.end());
}

void Reader::bytes(std::optional<ByteBuffer>& out, bool compact, bool nullable) {
  const std::int64_t length = length_32(compact, nullable);
  if (length < 0) {
    out.reset();
  } else {
    const ByteView view = take(static_cast<std::size_t>(length));
    out.emplace(view.begin(), view.end());
  }
}

bool Reader::present() { return integer<std::int8_t>() >= 0 && !failed_; }

}  // namespace squall::protocol
