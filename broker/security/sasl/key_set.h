// The public keys of an identity provider: a JSON Web Key Set (RFC 7517). Immutable, so any thread may use it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/protocol/sasl/jwt.h"

struct evp_pkey_st;

namespace squall::broker {

class KeySet {
 public:
  enum class Verification : std::uint8_t { valid, unsupported_algorithm, unknown_key, wrong_signature };

  // Skips keys that are malformed, of another type, not for signatures, or RSA below 2048 bits. Fails if none is left.
  [[nodiscard]] static std::expected<KeySet, std::string> parse(std::string_view json);

  // Supports RS, PS and ES with 256, 384 and 512 bits (RFC 7518), and EdDSA (RFC 8037). Never "none" or HMAC.
  [[nodiscard]] Verification verify(const protocol::sasl::Jwt& token) const;
  [[nodiscard]] std::size_t size() const { return keys_.size(); }

 private:
  struct Key {
    std::optional<std::string> id;
    std::optional<std::string> algorithm;
    std::string type;  // "RSA", "EdDSA", or the curve, such as "P-256"
    std::shared_ptr<evp_pkey_st> key;
  };

  std::vector<Key> keys_;
};

}  // namespace squall::broker
