// The SASL mechanisms that Squall implements.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace squall::protocol::sasl {

// The SCRAM values are Kafka's, in the admin APIs and in metadata records.
enum class Mechanism : std::uint8_t { scram_sha_256 = 1, scram_sha_512 = 2, plain, oauthbearer };

inline constexpr std::array all_mechanisms{Mechanism::plain, Mechanism::scram_sha_256, Mechanism::scram_sha_512,
                                           Mechanism::oauthbearer};
inline constexpr std::string_view mechanism_names = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER";

[[nodiscard]] constexpr std::string_view to_string(Mechanism mechanism) {
  switch (mechanism) {
    case Mechanism::plain: return "PLAIN";
    case Mechanism::scram_sha_256: return "SCRAM-SHA-256";
    case Mechanism::scram_sha_512: return "SCRAM-SHA-512";
    case Mechanism::oauthbearer: break;
  }
  return "OAUTHBEARER";
}

// Names are case-sensitive.
[[nodiscard]] constexpr std::optional<Mechanism> mechanism_named(std::string_view name) {
  for (const Mechanism mechanism : all_mechanisms) {
    if (to_string(mechanism) == name) return mechanism;
  }
  return std::nullopt;
}

[[nodiscard]] constexpr bool is_scram(Mechanism mechanism) {
  return mechanism == Mechanism::scram_sha_256 || mechanism == Mechanism::scram_sha_512;
}

[[nodiscard]] constexpr std::int8_t scram_type(Mechanism mechanism) { return static_cast<std::int8_t>(mechanism); }

[[nodiscard]] constexpr std::optional<Mechanism> scram_mechanism_of(std::int8_t type) {
  if (type == scram_type(Mechanism::scram_sha_256)) return Mechanism::scram_sha_256;
  if (type == scram_type(Mechanism::scram_sha_512)) return Mechanism::scram_sha_512;
  return std::nullopt;
}

}  // namespace squall::protocol::sasl
