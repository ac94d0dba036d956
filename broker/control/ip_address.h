// The binary form of an IP address, as an Envelope request carries it.
#pragma once

#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace squall::broker {

// 4 bytes for "10.0.0.1", 16 for "fe80::1" (a zone such as "%eth0" is dropped). Nothing for any other text.
[[nodiscard]] std::optional<ByteBuffer> ip_address_bytes(std::string_view text);

}  // namespace squall::broker
