// Base64 with the standard alphabet and padding (RFC 4648).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace squall::tools {

[[nodiscard]] std::string to_base64(ByteView bytes);
// Empty if the text is not Base64.
[[nodiscard]] std::optional<ByteBuffer> from_base64(std::string_view text);

}  // namespace squall::tools
