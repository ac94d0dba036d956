#include "core/protocol/sasl/jwt.h"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "core/protocol/sasl/crypto.h"
#include "core/protocol/sasl/exchange.h"

namespace squall::protocol::sasl {
namespace {

std::optional<Json> jwt_object(std::string_view encoded) {
  constexpr std::size_t values_max = 10'000;
  const auto bytes = from_base64url(encoded);
  if (!bytes) return std::nullopt;
  auto json = Json::parse(as_text(*bytes), {.values_max = values_max});
  if (!json || !json->is_object()) return std::nullopt;
  std::set<std::string_view> keys;
  for (const auto& member : json->members()) {
    if (!keys.insert(member.first).second) return std::nullopt;
  }
  return *std::move(json);
}

}  // namespace

std::optional<Jwt> parse_jwt(std::string_view token) {
  const auto parts = split_fields(token, '.', 4);
  if (parts.size() != 3) return std::nullopt;
  auto header = jwt_object(parts[0]);
  auto claims = jwt_object(parts[1]);
  auto signature = from_base64url(parts[2]);
  if (!header || !claims || !signature) return std::nullopt;
  return Jwt{.header = *std::move(header),
             .claims = *std::move(claims),
             .signed_text = token.substr(0, token.rfind('.')),
             .signature = *std::move(signature)};
}

std::optional<std::int64_t> date_claim_ms(JsonView claim) {
  constexpr double seconds_max = 1e15;
  constexpr double ms_per_second = 1000;
  const auto seconds = claim.real();
  if (!seconds || *seconds < 0 || *seconds > seconds_max) return std::nullopt;
  return static_cast<std::int64_t>(*seconds * ms_per_second);
}

std::string unsigned_jwt(const Json& claims) {
  return fmt::format("{}.{}.", to_base64url(as_bytes(R"({"alg":"none"})")), to_base64url(as_bytes(claims.dump())));
}

}  // namespace squall::protocol::sasl
