#include "client/security.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/config_text.h"
#include "base/json.h"
#include "protocol/sasl/crypto.h"
#include "protocol/sasl/jwt.h"
#include "runtime/events.h"
#include "runtime/job.h"

namespace squall::client {
namespace {

constexpr std::chrono::seconds security_retry_interval{10};

struct IssuedToken {
  std::string value;
  std::chrono::milliseconds lifetime{};
};

std::string write_unsigned_token(const UnsignedToken& settings, WallTime now) {
  Json claims = Json::parse(settings.claims_json).value_or(Json::object());
  const std::int64_t issued = to_ms(now) / 1000;
  claims.set("iat", issued);
  claims.set("exp", issued + (to_ms(settings.lifetime) / 1000));
  return protocol::sasl::unsigned_jwt(claims);
}

std::expected<IssuedToken, std::string> request_token(runtime::World& world, const TokenEndpoint& endpoint) {
  runtime::HttpRequest request{.method = "POST", .body = "grant_type=client_credentials"};
  if (!endpoint.scope.empty()) request.body += "&scope=" + form_encoded(endpoint.scope);
  const std::string credentials = protocol::sasl::to_base64(as_bytes(endpoint.client_id + ":" + endpoint.client_secret));
  request.headers = {{"Authorization", "Basic " + credentials}, {"Content-Type", "application/x-www-form-urlencoded"}};
  const auto body = read_url(world, endpoint.source, std::move(request));
  if (!body) return std::unexpected(body.error());
  if (endpoint.source.is_file()) return IssuedToken{.value = std::string{config_text::trim(*body)}};
  const Json response = Json::parse(*body).value_or(Json{});
  const auto value = response["access_token"].exists() ? response["access_token"].string() : response["id_token"].string();
  if (!value) return std::unexpected("the response has no access_token");
  const auto jwt = protocol::sasl::parse_jwt(*value);
  const auto expires_ms = jwt ? protocol::sasl::date_claim_ms(jwt->claims["exp"]) : std::nullopt;
  const std::int64_t ms =
      expires_ms ? *expires_ms - to_ms(world.wall_now()) : protocol::sasl::date_claim_ms(response["expires_in"]).value_or(0);
  constexpr std::int64_t lifetime_ms_max = INT32_MAX;
  return IssuedToken{.value = std::string{*value},
                     .lifetime = std::chrono::milliseconds{std::clamp<std::int64_t>(ms, 0, lifetime_ms_max)}};
}

}  // namespace

Security::Security(std::shared_ptr<runtime::TlsContext> tls, std::optional<SaslLogin> login) : tls_{std::move(tls)} {
  if (login) replace_login(*std::move(login));
}

void Security::replace_login(SaslLogin login) {
  login_ = std::make_shared<const SaslLogin>(std::move(login));
  token_.reset();
  key_.reset();
}

std::expected<std::string, std::string> Security::token(runtime::World& world, const SaslLogin& login) {
  if (const auto* provider = std::get_if<TokenProvider>(&login.token)) return (*provider)(world);
  const WallTime now = world.wall_now();
  if (const auto* settings = std::get_if<UnsignedToken>(&login.token)) return write_unsigned_token(*settings, now);
  if (token_ && now >= token_->fetched && now < token_->refresh_at) return token_->value;
  auto issued = request_token(world, std::get<TokenEndpoint>(login.token));
  if (!issued) {
    if (!token_ || world.wall_now() >= token_->expires) {
      return std::unexpected("sasl.oauthbearer.token.endpoint.url: " + issued.error());
    }
    token_->refresh_at = std::min<WallTime>(token_->expires, world.wall_now() + security_retry_interval);
    return token_->value;
  }
  if (&login == login_.get()) {
    token_ = CachedToken{.value = issued->value,
                         .fetched = now,
                         .refresh_at = now + (issued->lifetime / 5 * 4),
                         .expires = now + issued->lifetime};
  }
  return std::move(issued->value);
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
  // The server may no longer have the key that signed the token.
  if (token_) token_->refresh_at = std::min<WallTime>(token_->refresh_at, token_->fetched + security_retry_interval);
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
