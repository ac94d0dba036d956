#include "broker/security/sasl/sasl_gate.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>

#include "broker/network/api_table.h"
#include "broker/security/sasl/sasl_session.h"
#include "broker/security/sasl/token_validation.h"
#include "core/base/assert.h"
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/sasl_authenticate.h"
#include "core/protocol/messages/sasl_handshake.h"
#include "core/protocol/sasl/crypto.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"

namespace squall::broker {
namespace {

class SaslGate final : public ConnectionGate {
  using ServerStep = protocol::sasl::ServerStep;
  using Outcome = ServerStep::Outcome;
  using Exchange = std::function<ServerStep(std::string_view message)>;

 public:
  SaslGate(runtime::World& world, SaslListener& listener, ConnectionInfo& connection)
      : world_{world},
        listener_{listener},
        connection_{connection},
        session_{world.now(), listener.node.authentication_timeout} {
    ++listener_.unauthenticated_connections;
    // On a SASL listener a client certificate gives no identity.
    connection_.principal = {};
  }
  ~SaslGate() override {
    if (!session_.has_user()) --listener_.unauthenticated_connections;
  }
  SaslGate(const SaslGate&) = delete;
  SaslGate& operator=(const SaslGate&) = delete;
  SaslGate(SaslGate&&) = delete;
  SaslGate& operator=(SaslGate&&) = delete;

  [[nodiscard]] bool is_open() const override { return session_.is_open(); }
  [[nodiscard]] std::size_t frame_bytes_max() const override { return listener_.settings.frame_bytes_max; }
  [[nodiscard]] Instant deadline() const override { return session_.deadline(); }
  [[nodiscard]] bool expects_bare_token() const override { return session_.expects_bare_token(); }
  [[nodiscard]] std::optional<std::string_view> close_reason() const override { return close_reason_; }

  std::optional<ByteBuffer> on_bare_token(ByteView token) override {
    const ServerStep step = take_step(as_text(token));
    if (step.outcome == Outcome::failure) return std::nullopt;
    return ByteBuffer{step.token.begin(), step.token.end()};
  }

  std::optional<Disposition> intercept(RequestContext& context, const ApiHandler& handler) override {
    using Action = SaslSession::Action;
    const bool is_supported = context.version >= handler.min && context.version <= handler.max;
    switch (session_.on_request(context.api_key, is_supported, world_.now())) {
      case Action::serve: return std::nullopt;
      case Action::handshake: return handshake(context);
      case Action::authenticate: return authenticate(context);
      case Action::illegal_state:
        context.slot.release();
        fail("a request other than SaslAuthenticate followed the handshake");
        return is_supported ? refuse(context, handler) : Disposition::unanswered;
      case Action::unexpected:
        context.slot.release();
        fail("the client sent a request without logging in; it needs security.protocol=SASL_SSL or SASL_PLAINTEXT");
        break;
      case Action::timed_out: close_reason_ = "authentication-timeout"; break;
      case Action::expired:
        ++listener_.expired_sessions;
        close_reason_ = "session-expired";
        break;
    }
    return Disposition::unanswered;
  }

 private:
  static Disposition refuse(RequestContext& context, const ApiHandler& handler) {
    constexpr auto code = protocol::ErrorCode::illegal_sasl_state;
    if (context.api_key != protocol::ApiVersionsRequest::api_key) {
      return handler.refuse ? handler.refuse(context, code) : Disposition::unanswered;
    }
    // Its handler rejects only unknown versions, in version 0.
    protocol::ApiVersionsResponse response;
    response.error_code = wire(code);
    return context.answer(response);
  }

  Disposition handshake(RequestContext& context) {
    protocol::SaslHandshakeRequest request;
    if (!context.decode_body(request)) return Disposition::close;
    context.slot.release();
    protocol::SaslHandshakeResponse response;
    mechanism_ = nullptr;
    for (const MechanismSettings& offered : listener_.settings.mechanisms) {
      response.mechanisms.emplace_back(to_string(offered.mechanism));
      if (request.mechanism == to_string(offered.mechanism)) mechanism_ = &offered;
    }
    if (mechanism_ == nullptr) {
      response.error_code = wire(protocol::ErrorCode::unsupported_sasl_mechanism);
      fail("the client's mechanism is not enabled");
    } else {
      session_.on_handshake(mechanism_->mechanism, context.version);
      exchange_ = create_exchange(*mechanism_);
    }
    context.metrics.error(response.error_code);
    return context.answer(response);
  }

  Disposition authenticate(RequestContext& context) {
    protocol::SaslAuthenticateRequest request;
    if (!context.decode_body(request)) return Disposition::close;
    context.slot.release();
    const ServerStep step = take_step(as_text(request.auth_bytes));
    protocol::SaslAuthenticateResponse response;
    response.auth_bytes.assign(step.token.begin(), step.token.end());
    if (step.outcome == Outcome::success) response.session_lifetime_ms = to_ms(session_.lifetime());
    if (step.outcome == Outcome::failure) {
      response.error_code = wire(protocol::ErrorCode::sasl_authentication_failed);
      response.error_message =
          !step.message.empty()
              ? step.message
              : fmt::format("Authentication failed during {} due to invalid credentials with SASL mechanism {}",
                            session_.has_user() ? "re-authentication" : "authentication", mechanism_name());
    }
    context.metrics.error(response.error_code);
    return context.answer(response);
  }

  Exchange create_exchange(const MechanismSettings& settings) {
    if (const auto* passwords = std::get_if<protocol::sasl::Passwords>(&settings.check)) {
      return [passwords](std::string_view message) { return protocol::sasl::check_plain_message(message, *passwords); };
    }
    if (is_scram(settings.mechanism)) {
      std::array<std::uint8_t, 18> nonce{};
      world_.fill_secure_random(nonce);
      protocol::sasl::ScramServer server{
          settings.mechanism, protocol::sasl::to_base64url(nonce),
          [this, &settings](const std::string& user) { return listener_.scram(user, settings.mechanism); }};
      return [server = std::move(server)](std::string_view message) mutable { return server.step(message); };
    }
    protocol::sasl::BearerServer server{[this, &settings](std::string_view token) {
      const auto* rules = std::get_if<UnsignedTokenRules>(&settings.check);
      return rules != nullptr ? validate_unsigned_token(token, *rules, world_.wall_now()) : listener_.keys->validate(token);
    }};
    return [server = std::move(server)](std::string_view message) mutable { return server.step(message); };
  }

  // May wait.
  ServerStep take_step(std::string_view message) {
    const bool is_first_login = !session_.has_user();
    ServerStep step = exchange_(message);
    const Instant now = world_.now();
    step = session_.on_step(std::move(step), mechanism_->session_max, now, world_.wall_now());
    // Some clients close the connection instead of acknowledging a challenge that announces the failure.
    if (!step.reason.empty()) fail_once(step.reason);
    if (step.outcome == Outcome::failure) fail(step.reason);
    if (step.outcome != Outcome::success) return step;
    SQUALL_ASSERT(!has_failed_, "a login that was reported as failed does not succeed");
    exchange_ = nullptr;
    connection_.principal.name = step.user;
    SaslListener::Logins& logins = listener_.logins[mechanism_name()];
    ++(is_first_login ? logins.succeeded : logins.reauthenticated);
    if (is_first_login) --listener_.unauthenticated_connections;
    return step;
  }

  // May wait: the client learns of a failure only after the delay, which slows down guessing.
  void fail_once(std::string_view reason) {
    if (std::exchange(has_failed_, true)) return;
    ++listener_.logins[mechanism_name()].failed;
    world_.emit(runtime::EventName::authentication_failed, {{"connection", connection_.id},
                                                            {"peer", connection_.peer_host},
                                                            {"listener", listener_.settings.name},
                                                            {"mechanism", mechanism_name()},
                                                            {"reason", reason}});
    runtime::sleep_for(world_, listener_.node.failure_delay);
  }

  // May wait.
  void fail(std::string_view reason) {
    session_.fail();
    fail_once(reason);
    close_reason_ = "authentication-failed";
  }

  [[nodiscard]] std::string_view mechanism_name() const {
    return mechanism_ == nullptr ? "none" : to_string(mechanism_->mechanism);
  }

  runtime::World& world_;
  SaslListener& listener_;
  ConnectionInfo& connection_;
  SaslSession session_;
  const MechanismSettings* mechanism_ = nullptr;  // of the latest handshake
  Exchange exchange_;
  bool has_failed_ = false;
  std::optional<std::string_view> close_reason_;
};

}  // namespace

std::unique_ptr<ConnectionGate> create_sasl_gate(runtime::World& world, SaslListener& listener, ConnectionInfo& connection) {
  return std::make_unique<SaslGate>(world, listener, connection);
}

}  // namespace squall::broker
