// A JSON Web Token in compact form (RFC 7519). Parsing does not verify it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/json.h"

namespace squall::protocol::sasl {

struct Jwt {
  Json header;
  Json claims;
  std::string_view signed_text;  // points into the token
  ByteBuffer signature;
};

// Fails unless the header and the claims are JSON objects without repeated keys.
[[nodiscard]] std::optional<Jwt> parse_jwt(std::string_view token);
// A NumericDate claim in milliseconds. Nothing if it is missing, not a number, or out of range.
[[nodiscard]] std::optional<std::int64_t> date_claim_ms(JsonView claim);
// A token with the algorithm "none".
[[nodiscard]] std::string unsigned_jwt(const Json& claims);

}  // namespace squall::protocol::sasl
