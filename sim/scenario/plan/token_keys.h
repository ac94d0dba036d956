// The key pair of the simulated identity provider: the published Ed25519 example of RFC 8037.
#pragma once

#include <string_view>

#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {

inline constexpr std::string_view token_signing_key = "nWGxne_9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2A";
inline constexpr std::string_view token_key_set =
    R"({"keys":[{"kty":"OKP","crv":"Ed25519","kid":"current","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]})";
inline constexpr std::string_view token_key_set_path = "/jwks.json";

// The simulator then writes the key set on every server, and test-access signs its tokens.
[[nodiscard]] inline bool verifies_tokens(const Plan& plan) {
  return plan.broker_value("sasl.oauthbearer.jwks.endpoint.url") == "file:" + std::string{token_key_set_path};
}

}  // namespace squall::scenarios
