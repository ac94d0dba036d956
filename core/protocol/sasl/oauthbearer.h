// SASL/OAUTHBEARER (RFC 7628, KIP-255 and KIP-342) as a pure state machine: the caller validates tokens.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/protocol/sasl/exchange.h"

namespace squall::protocol::sasl {

using Extensions = std::map<std::string, std::string, std::less<>>;

// Whether the text has the syntax of a bearer token (RFC 6750).
[[nodiscard]] bool is_bearer_token(std::string_view text);
[[nodiscard]] bool is_valid_extension(std::string_view name, std::string_view value);
[[nodiscard]] std::string bearer_message(std::string_view token, const Extensions& extensions);
// The client's reply to an error challenge.
inline constexpr std::string_view bearer_acknowledgement = "\x01";

struct TokenIdentity {
  std::string user;
  std::int64_t expires_ms = 0;
};
struct TokenRejection {
  std::string_view reason;  // a literal
  std::string missing_scope{};
  bool unknown_key = false;  // newer keys might verify it
};
using TokenVerdict = std::expected<TokenIdentity, TokenRejection>;

class BearerServer {
 public:
  using Validate = std::function<TokenVerdict(std::string_view token)>;

  explicit BearerServer(Validate validate) : validate_{std::move(validate)} {}

  // A rejected token gets a challenge that describes the error, and the exchange fails at the client's next message.
  [[nodiscard]] ServerStep step(std::string_view message);

 private:
  Validate validate_;
  std::optional<ServerStep> failure_;
};

}  // namespace squall::protocol::sasl
