#include "core/client/authentication.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/text.h"
#include "core/protocol/messages/sasl_authenticate.h"
#include "core/protocol/messages/sasl_handshake.h"
#include "core/protocol/sasl/crypto.h"
#include "core/protocol/sasl/plain.h"

namespace squall::client {
namespace {

class LoginExchange {
 public:
  LoginExchange(runtime::World& world, Connection& connection, Security& security, Instant deadline)
      : world_{world}, connection_{connection}, security_{security}, login_{security.login()}, deadline_{deadline} {}

  Result<Duration> run() {
    const protocol::sasl::Mechanism mechanism = login_->mechanism;
    if (!login_->has_credentials()) return reject(fmt::format("the JAAS settings lack {}", missing_credentials(mechanism)));
    const Result<void> done = is_scram(mechanism)                             ? scram()
                              : mechanism == protocol::sasl::Mechanism::plain ? plain()
                                                                              : bearer();
    if (!done) return std::unexpected{done.error()};
    return lifetime_;
  }

 private:
  std::unexpected<Error> reject(std::string_view reason,
                                protocol::ErrorCode code = protocol::ErrorCode::sasl_authentication_failed) {
    constexpr std::size_t reason_bytes_max = 500;
    security_.note_failure(
        world_, connection_.endpoint(),
        fmt::format("SASL/{} failed: {}", to_string(login_->mechanism), printable(reason.substr(0, reason_bytes_max))));
    return std::unexpected{refused_with(code)};
  }

  Result<void> handshake() {
    using protocol::ErrorCode;
    const auto response =
        connection_.call(protocol::SaslHandshakeRequest{.mechanism = std::string{to_string(login_->mechanism)}}, deadline_);
    if (!response) return std::unexpected{response.error()};
    if (response->error_code == 0) return {};
    if (protocol::error_from_wire(response->error_code) != ErrorCode::unsupported_sasl_mechanism) {
      return reject("the listener does not expect SASL; check security.protocol", ErrorCode::illegal_sasl_state);
    }
    return reject(fmt::format("the listener offers only {}", fmt::join(response->mechanisms, ", ")),
                  ErrorCode::unsupported_sasl_mechanism);
  }

  Result<std::string> exchange(std::string_view message) {
    protocol::SaslAuthenticateRequest request;
    request.auth_bytes.assign(message.begin(), message.end());
    const auto response = connection_.call(request, deadline_);
    if (!response) return std::unexpected{response.error()};
    if (response->error_code != 0) return reject(response->error_message.value_or("the server gave no reason"));
    lifetime_ = std::chrono::milliseconds{std::clamp<std::int64_t>(response->session_lifetime_ms, 0, INT32_MAX)};
    return std::string{as_text(response->auth_bytes)};
  }

  Result<std::string> begin(std::string_view message) {
    if (const auto agreed = handshake(); !agreed) return std::unexpected{agreed.error()};
    return exchange(message);
  }

  Result<void> plain() {
    const auto response = begin(protocol::sasl::plain_message(login_->user, login_->password));
    if (!response) return std::unexpected{response.error()};
    return {};
  }

  Result<void> scram() {
    std::array<std::uint8_t, 18> nonce{};
    world_.fill_secure_random(nonce);
    protocol::sasl::ScramClient client{login_->mechanism, login_->user, protocol::sasl::to_base64url(nonce)};
    const auto first = begin(client.first_message());
    if (!first) return std::unexpected{first.error()};
    const auto parameters = client.on_server_first(*first);
    if (!parameters) return reject(parameters.error());
    const auto last = exchange(client.final_message(security_.salted_password(world_, *login_, *parameters)));
    if (!last) return std::unexpected{last.error()};
    if (!client.accepts_server_final(*last)) return reject("the server could not prove that it has this user's credential");
    return {};
  }

  Result<void> bearer() {
    const auto token = security_.token(world_, *login_);
    if (!token) return reject(token.error());
    if (!protocol::sasl::is_bearer_token(*token)) return reject("the token is empty or has invalid characters");
    const auto challenge = begin(protocol::sasl::bearer_message(*token, login_->extensions));
    if (!challenge) return std::unexpected{challenge.error()};
    if (challenge->empty()) return {};
    const auto last = exchange(protocol::sasl::bearer_acknowledgement);
    if (!last && is_authentication_failure(last.error())) return std::unexpected{last.error()};
    return reject(*challenge);
  }

  runtime::World& world_;
  Connection& connection_;
  Security& security_;
  std::shared_ptr<const SaslLogin> login_;
  Instant deadline_;
  Duration lifetime_{};
};

}  // namespace

Result<Duration> authenticate(runtime::World& world, Connection& connection, Security& security, Instant deadline) {
  return LoginExchange{world, connection, security, deadline}.run();
}

}  // namespace squall::client
