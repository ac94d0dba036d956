// What the server sides of all mechanisms have in common.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace squall::protocol::sasl {

// The server's result for one client message.
struct ServerStep {
  enum class Outcome : std::uint8_t { challenge, success, failure };

  Outcome outcome = Outcome::failure;
  std::string token{};  // for the client, unless it failed
  // ---- on success ----
  std::string user{};
  std::optional<std::int64_t> expires_ms{};  // wall time at which the credential expires
  // ---- on failure; `reason` is also set by a challenge that announces one ----
  std::string_view reason{};  // a literal for the server's log, so it cannot hold a secret
  std::string message{};      // for the client; if empty, the client gets a general one
};

[[nodiscard]] ServerStep failed_step(std::string_view reason, std::string message = {});

// Splits at every `separator`, and keeps empty parts. After `parts_max - 1` parts, the rest is the last.
[[nodiscard]] std::vector<std::string_view> split_fields(std::string_view text, char separator, std::size_t parts_max = 64);

// A `saslname` (RFC 5801) writes ',' as "=2C" and '=' as "=3D". It is not empty, and is UTF-8 without NUL.
[[nodiscard]] std::string encode_sasl_name(std::string_view name);
[[nodiscard]] std::optional<std::string> decode_sasl_name(std::string_view text);

// "n,," or "n,a=NAME,". Channel binding is not supported, as in Kafka.
struct Gs2Message {
  std::string_view header;
  std::string authorization_id;  // may be empty
  std::string_view rest;
};
[[nodiscard]] std::optional<Gs2Message> parse_gs2_header(std::string_view message);

// Whether `field` is "NAME=VALUE" with a name of ASCII letters and a value that is not empty.
[[nodiscard]] bool is_attribute(std::string_view field);

}  // namespace squall::protocol::sasl
