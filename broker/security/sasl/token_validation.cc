#include "broker/security/sasl/token_validation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <vector>

namespace squall::broker {
namespace token_rules {
namespace {

using protocol::sasl::date_claim_ms;
using protocol::sasl::TokenRejection;
using protocol::sasl::TokenVerdict;

std::unexpected<TokenRejection> rejected(std::string_view reason) { return std::unexpected(TokenRejection{.reason = reason}); }

// A claim may be one string or an array of them. Nothing if it is something else.
std::optional<std::vector<std::string_view>> strings_of(JsonView claim) {
  std::vector<std::string_view> strings;
  if (claim.is_null()) return strings;
  for (const JsonView element : claim.is_array() ? claim.elements() : std::vector{claim}) {
    const auto text = element.string();
    if (!text) return std::nullopt;
    strings.push_back(*text);
  }
  return strings;
}

TokenVerdict identity_of(const Json& claims, std::string_view user_claim, Duration clock_skew, WallTime now) {
  constexpr std::size_t user_bytes_max = 16384;  // so that it fits a protocol string
  const auto expires = date_claim_ms(claims["exp"]);
  if (!expires) return rejected("the token has no valid exp claim");
  if (to_ms(now) - to_ms(clock_skew) >= *expires) return rejected("the token has expired");
  const std::string_view user = trim(claims[user_claim].string().value_or(""));
  if (user.empty() || user.size() > user_bytes_max) return rejected("the token has no valid subject");
  return protocol::sasl::TokenIdentity{.user = std::string{user}, .expires_ms = *expires};
}

std::optional<std::string_view> check_claims(const Json& claims, const SignedTokenRules& rules, WallTime now) {
  if (!date_claim_ms(claims["iat"])) return "the token has no valid iat claim";
  if (!claims["nbf"].is_null() && date_claim_ms(claims["nbf"]).value_or(INT64_MAX) > to_ms(now) + to_ms(rules.clock_skew)) {
    return "the token is not valid yet";
  }
  if (rules.issuer && claims["iss"].string() != *rules.issuer) return "the token has another issuer";
  const auto audiences = strings_of(claims["aud"]).value_or(std::vector<std::string_view>{});
  const auto is_named = [&](const std::string& audience) { return std::ranges::find(audiences, audience) != audiences.end(); };
  if (!rules.audiences.empty() && std::ranges::none_of(rules.audiences, is_named)) return "the token is for another audience";
  if (!claims[rules.scope_claim].is_array()) return std::nullopt;
  auto scopes = strings_of(claims[rules.scope_claim]);
  if (!scopes) return "the token has an invalid scope";
  std::ranges::sort(*scopes);
  const bool has_blank = std::ranges::any_of(*scopes, [](std::string_view scope) { return trim(scope).empty(); });
  if (has_blank || std::ranges::adjacent_find(*scopes) != scopes->end()) return "the token has an invalid scope";
  return std::nullopt;
}

bool has_scope(JsonView claim, std::string_view wanted) {
  return std::ranges::any_of(strings_of(claim).value_or(std::vector<std::string_view>{}), [&](std::string_view scopes) {
    return std::ranges::count(protocol::sasl::split_fields(scopes, ' '), wanted) > 0;
  });
}

}  // namespace
}  // namespace token_rules

protocol::sasl::TokenVerdict validate_signed_token(std::string_view token, const SignedTokenRules& rules, const KeySet& keys,
                                                   WallTime now) {
  using token_rules::rejected;
  const auto jwt = protocol::sasl::parse_jwt(token);
  if (!jwt) return rejected("the token is not a JWT");
  switch (keys.verify(*jwt)) {
    case KeySet::Verification::valid: break;
    case KeySet::Verification::unsupported_algorithm: return rejected("the token's algorithm is not accepted");
    case KeySet::Verification::wrong_signature: return rejected("the token's signature is wrong");
    case KeySet::Verification::unknown_key:
      return std::unexpected(
          protocol::sasl::TokenRejection{.reason = "no known key has signed the token", .unknown_key = true});
  }
  if (const auto wrong = token_rules::check_claims(jwt->claims, rules, now)) return rejected(*wrong);
  return token_rules::identity_of(jwt->claims, rules.user_claim, rules.clock_skew, now);
}

protocol::sasl::TokenVerdict validate_unsigned_token(std::string_view token, const UnsignedTokenRules& rules, WallTime now) {
  using token_rules::rejected;
  const auto jwt = protocol::sasl::parse_jwt(token);
  if (!jwt) return rejected("the token is not a JWT");
  if (jwt->header["alg"].string() != "none" || !jwt->signature.empty()) {
    return rejected("the token is signed, but sasl.server.callback.handler.class selects no validator");
  }
  auto identity = token_rules::identity_of(jwt->claims, rules.user_claim, rules.clock_skew, now);
  if (!identity) return identity;
  if (!jwt->claims["iat"].is_null()) {
    const std::int64_t issued = protocol::sasl::date_claim_ms(jwt->claims["iat"]).value_or(INT64_MAX);
    if (issued > to_ms(now) + to_ms(rules.clock_skew) || issued >= identity->expires_ms)
      return rejected("the token is not valid yet");
  }
  const auto is_granted = [&](const std::string& scope) {
    return token_rules::has_scope(jwt->claims[rules.scope_claim], scope);
  };
  if (std::ranges::all_of(rules.required_scopes, is_granted)) return identity;
  return std::unexpected(
      protocol::sasl::TokenRejection{.reason = "the token lacks a required scope",
                                     .missing_scope = fmt::format("[{}]", fmt::join(rules.required_scopes, ", "))});
}

}  // namespace squall::broker
