// How simulated clients authenticate in a scenario with a [security] table.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "core/client/security.h"
#include "core/protocol/messages/alter_user_scram_credentials.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// What is wrong with a client's credentials. Each applies only where the protocol has such a credential.
enum class CredentialFlaw : std::uint8_t { none, no_certificate, untrusted_certificate, expired_certificate, expired_token };

// For connections of `world` only. Protocols without passwords ignore `password`.
[[nodiscard]] std::shared_ptr<client::Security> client_security(runtime::World& world, const SecuritySpec& security,
                                                                std::string_view user, std::string password,
                                                                CredentialFlaw flaw = CredentialFlaw::none);

// May wait. Runs the simulator's TLS handshake for a real client, if the cluster uses TLS, and returns whether it succeeded.
// `user` is the common name of the client's real certificate.
[[nodiscard]] bool start_simulated_tls(runtime::World& world, const SecuritySpec& security, std::string_view user,
                                       std::unique_ptr<runtime::Connection>& connection);

// The scenario's SCRAM mechanism on the wire.
[[nodiscard]] inline std::int8_t scram_mechanism_code(const SecuritySpec& security) {
  return security.mechanism.ends_with("256") ? 1 : 2;
}
// Sets the user's password for the scenario's SCRAM mechanism.
[[nodiscard]] protocol::AlterUserScramCredentialsRequest scram_change(const SecuritySpec& security, const std::string& user,
                                                                      const std::string& password);

}  // namespace squall::scenarios
