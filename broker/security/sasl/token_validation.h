// Decides whether a bearer token is valid, by the rules of Kafka's two validators. Pure functions, safe on any thread.
#pragma once

#include <string_view>

#include "broker/config/sasl_settings.h"
#include "broker/security/sasl/key_set.h"
#include "core/base/time.h"
#include "core/protocol/sasl/oauthbearer.h"

namespace squall::broker {

[[nodiscard]] protocol::sasl::TokenVerdict validate_signed_token(std::string_view token, const SignedTokenRules& rules,
                                                                 const KeySet& keys, WallTime now);
[[nodiscard]] protocol::sasl::TokenVerdict validate_unsigned_token(std::string_view token, const UnsignedTokenRules& rules,
                                                                   WallTime now);

}  // namespace squall::broker
