#include "broker/zookeeper/wire/frame.h"

#include "core/base/assert.h"

namespace squall::zookeeper {
namespace {

template <class Alternative>
bool read_request(JuteReader& reader, OpCode op, Request& out) {
  if (Alternative::op != op) return false;
  reader.value(out.emplace<Alternative>());
  return true;
}

template <class... Alternatives>
bool read_any(JuteReader& reader, OpCode op, std::variant<Alternatives...>& out) {
  return (read_request<Alternatives>(reader, op, out) || ...);
}

}  // namespace

std::optional<std::size_t> frame_length(ByteView received, std::size_t bytes_max) {
  SQUALL_ASSERT(received.size() >= frame_length_bytes, "a length is four bytes");
  const auto length = load_be<std::int32_t>(received.data());
  if (length < 0 || static_cast<std::size_t>(length) > bytes_max) return std::nullopt;
  return static_cast<std::size_t>(length);
}

std::optional<RequestFrame> decode_request(ByteView frame) {
  JuteReader reader{frame};
  RequestFrame decoded;
  reader.value(decoded.header);
  if (reader.failed()) return std::nullopt;
  if (!read_any(reader, decoded.header.op, *decoded.request)) {
    decoded.request = std::unexpected{ErrorCode::unimplemented};
  } else if (reader.failed()) {
    decoded.request = std::unexpected{ErrorCode::marshalling_error};
  }
  return decoded;
}

}  // namespace squall::zookeeper
