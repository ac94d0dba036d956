#include "core/client/security.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/json.h"
#include "core/client/token_source.h"
#include "core/protocol/sasl/crypto.h"
#include "core/protocol/sasl/jwt.h"
#include "core/runtime/events.h"
#include "core/runtime/job.h"

namespace squall::client {
namespace {

constexpr std::chrono::seconds security_retry_interval{10};

std::string write_unsigned_token(const UnsignedToken& settings, WallTime now) {
  Json claims = Json::parse(settings.claims_json).value_or(Json::object());
  const std::int64_t issued = to_ms(now) / 1000;
  claims.set("iat", issued);
  claims.set("exp", issued + (to_ms(settings.lifetime) / 1000));
  return protocol::sasl::unsigned_jwt(claims);
}

}  // namespace

Security::Security(std::shared_ptr<runtime::TlsContext> tls, std::optional<SaslLogin> login) : tls_{std::move(tls)} {
  if (login) replace_login(*std::move(login));
}

void Security::replace_login(SaslLogin login) {
  login_ = std::make_shared<const SaslLogin>(std::move(login));
  tokens_.reset();
  key_.reset();
}

std::expected<std::string, std::string> Security::token(runtime::World& world, const SaslLogin& login) {
  if (const auto* provider = std::get_if<TokenProvider>(&login.token)) return (*provider)(world);
  const WallTime now = world.wall_now();
  if (const auto* settings = std::get_if<UnsignedToken>(&login.token)) return write_unsigned_token(*settings, now);
  // This reference keeps the source alive if the login is replaced during the wait.
  const bool is_current = &login == login_.get();
  const auto source =
      is_current && tokens_ ? tokens_ : std::make_shared<TokenSource>(world, std::get<TokenEndpoint>(login.token));
  if (is_current) tokens_ = source;
  return source->get();
}

ByteBuffer Security::salted_password(runtime::World& world, const SaslLogin& login,
                                     const protocol::sasl::ScramParameters& parameters) {
  if (&login == login_.get() && key_ && key_->parameters == parameters) return key_->salted_password;
  ByteBuffer salted = runtime::compute(world, std::chrono::microseconds{parameters.iterations}, [&](runtime::JobCosts&) {
    return protocol::sasl::salted_password(login.mechanism, login.password, parameters);
  });
  if (&login == login_.get()) key_ = CachedKey{.parameters = parameters, .salted_password = salted};
  return salted;
}

void Security::note_failure(runtime::World& world, const runtime::Endpoint& peer, std::string reason) {
  last_failure_ = std::move(reason);
  if (tokens_) tokens_->note_rejection();
  const Instant now = world.now();
  if (now < log_failures_from_) return;
  log_failures_from_ = now + security_retry_interval;
  const std::string address = to_string(peer);
  const std::string text = "cannot connect: " + last_failure_;
  const std::string_view mechanism = login_ ? to_string(login_->mechanism) : "SSL";
  world.emit(runtime::EventName::authentication_failed, {{"peer", address}, {"mechanism", mechanism}, {"reason", text}});
}

std::string Security::explain(const Error& error) const {
  return is_authentication_failure(error) || error.detail == tls_handshake_failed ? last_failure_ : error.to_string();
}

bool is_authentication_failure(const Error& error) {
  using enum protocol::ErrorCode;
  return error.failure == Failure::refused && (error.code == sasl_authentication_failed ||
                                               error.code == unsupported_sasl_mechanism || error.code == illegal_sasl_state);
}

}  // namespace squall::client
