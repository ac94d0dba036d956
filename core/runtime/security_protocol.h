// The security protocol of a listener, or of the connections to it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace squall::runtime {

// Values are Kafka's, on the wire and in metadata records.
enum class SecurityProtocol : std::uint8_t { plaintext = 0, ssl = 1, sasl_plaintext = 2, sasl_ssl = 3 };

[[nodiscard]] constexpr bool uses_tls(SecurityProtocol protocol) {
  return protocol == SecurityProtocol::ssl || protocol == SecurityProtocol::sasl_ssl;
}
[[nodiscard]] constexpr bool uses_sasl(SecurityProtocol protocol) {
  return protocol == SecurityProtocol::sasl_plaintext || protocol == SecurityProtocol::sasl_ssl;
}
[[nodiscard]] constexpr std::int16_t wire_id(SecurityProtocol protocol) { return static_cast<std::int16_t>(protocol); }

// Kafka's name, such as "SASL_SSL".
[[nodiscard]] std::string_view to_string(SecurityProtocol protocol);
// Ignores case, as Kafka does.
[[nodiscard]] std::optional<SecurityProtocol> security_protocol_named(std::string_view name);

}  // namespace squall::runtime
