// Frames: a 32-bit length, then so many bytes. What both sides cut from the stream and put into it.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>
#include <variant>

#include "broker/zookeeper/wire/jute.h"
#include "broker/zookeeper/wire/multi.h"
#include "broker/zookeeper/wire/requests.h"
#include "core/base/bytes.h"

namespace squall::zookeeper {

inline constexpr std::size_t frame_length_bytes = 4;
// jute.maxbuffer of a server: a longer request ends the connection.
inline constexpr std::size_t frame_bytes_max = 0xFFFFF;

// The length of the frame whose first bytes are `received`, its own four not counted: nullopt if it cannot be one of at most
// `bytes_max`, and needs at least four bytes.
[[nodiscard]] std::optional<std::size_t> frame_length(ByteView received, std::size_t bytes_max);

// Appends one frame with these records in it.
template <class... Records>
void append_frame(ByteBuffer& buffer, const Records&... records) {
  const std::size_t begin = buffer.size();
  JuteWriter writer{buffer};
  writer.integer<std::int32_t>(0);
  (writer.value(records), ...);
  store_be(buffer.data() + begin, static_cast<std::int32_t>(buffer.size() - begin - frame_length_bytes));
}

// ---- for a server, which does not know what comes ----

using Request = std::variant<PingRequest, CreateRequest, Create2Request, DeleteRequest, SetDataRequest, SetAclRequest,
                             ExistsRequest, GetDataRequest, GetAclRequest, GetChildrenRequest, GetChildren2Request, SyncRequest,
                             MultiRequest, SetWatchesRequest, CloseSessionRequest>;

struct RequestFrame {
  RequestHeader header;
  // Or what to answer: `unimplemented` for an operation that is not supported, `marshalling_error` for bytes that are not it.
  std::expected<Request, ErrorCode> request;
};
// nullopt if not even the header is there: such a connection is closed.
[[nodiscard]] std::optional<RequestFrame> decode_request(ByteView frame);

}  // namespace squall::zookeeper
