// The encodings and cryptographic primitives of SASL, from libcrypto. All functions are deterministic and thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"

namespace squall::protocol::sasl {

// RFC 4648 section 4. Decoding accepts missing padding, as Java does, but no other deviation.
[[nodiscard]] std::string to_base64(ByteView bytes);
[[nodiscard]] std::optional<ByteBuffer> from_base64(std::string_view text);
// RFC 4648 section 5, without padding.
[[nodiscard]] std::string to_base64url(ByteView bytes);
[[nodiscard]] std::optional<ByteBuffer> from_base64url(std::string_view text);

enum class Hash : std::uint8_t { sha_256, sha_512 };

[[nodiscard]] ByteBuffer digest(Hash hash, ByteView data);
[[nodiscard]] ByteBuffer hmac(Hash hash, ByteView key, ByteView data);
// Takes about a microsecond per iteration. `iterations` is positive.
[[nodiscard]] ByteBuffer pbkdf2(Hash hash, std::string_view password, ByteView salt, std::int32_t iterations);

// The time taken does not depend on where the two differ, or on whether their lengths are equal.
[[nodiscard]] bool secrets_equal(ByteView left, ByteView right);

// The certificates in a PKCS#12 trust store, as PEM. Nothing if it has none, or if the password is wrong.
[[nodiscard]] std::optional<std::string> pkcs12_certificates(ByteView store, const std::string& password);

}  // namespace squall::protocol::sasl
