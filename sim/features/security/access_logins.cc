// The logins of misconfigured clients, and the end of SASL sessions.
#include <fmt/format.h>
#include <openssl/evp.h>

#include <array>
#include <utility>

#include "broker/config/config.h"
#include "core/base/assert.h"
#include "core/client/authentication.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/sasl_authenticate.h"
#include "core/protocol/messages/sasl_handshake.h"
#include "core/protocol/sasl/crypto.h"
#include "core/protocol/sasl/jwt.h"
#include "sim/features/security/access_client.h"
#include "sim/scenario/plan/security.h"
#include "sim/scenario/plan/token_keys.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios::conformance {
namespace {

// The times are years from the present, so that no clock fault changes the outcome.
struct TokenMistake {
  std::string_view claim;
  std::string_view json;
  bool needs_signature = true;  // Kafka's validator of unsigned tokens ignores the claim
};
constexpr auto token_mistakes = std::to_array<TokenMistake>({
    {"exp", "100000000", false},
    {"exp", "null", false},
    {"sub", R"(" ")", false},
    {"aud", R"("kafka-test")"},
    {"aud", R"(["billing", "kafk"])"},
    {"aud", "null"},
    {"iss", R"("provider-test")"},
    {"iss", "null"},
    {"nbf", "3900000000"},
    {"iat", "null"},
    {"scope", R"(["read", " "])"},
});

Json valid_claims(const std::string& user) {
  Json claims = *Json::parse(R"({"iat":1,"nbf":1,"exp":4000000000,"iss":"provider","aud":["other","kafka"],"scope":["read"]})");
  claims.set("sub", user);
  return claims;
}

std::string signed_token(const Json& claims, std::string_view key_id = "current", bool has_right_key = true) {
  using protocol::sasl::to_base64url;
  ByteBuffer secret = *protocol::sasl::from_base64url(token_signing_key);
  if (!has_right_key) ++secret.front();
  const std::string header = fmt::format(R"({{"alg":"EdDSA","kid":"{}"}})", key_id);
  const std::string text = to_base64url(as_bytes(header)) + "." + to_base64url(as_bytes(claims.dump()));
  const std::shared_ptr<EVP_PKEY> key{EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, secret.data(), secret.size()),
                                      &EVP_PKEY_free};
  const std::shared_ptr<EVP_MD_CTX> context{EVP_MD_CTX_new(), &EVP_MD_CTX_free};
  std::array<std::uint8_t, 64> signature{};
  std::size_t size = signature.size();
  const bool is_signed = EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
                         EVP_DigestSign(context.get(), signature.data(), &size, as_bytes(text).data(), text.size()) == 1;
  SQUALL_ASSERT(is_signed, "OpenSSL signs with Ed25519");
  return text + "." + to_base64url(signature);
}

void present_token(client::Security& security, std::string token) {
  client::SaslLogin login = *security.login();
  login.token = [token = std::move(token)](runtime::World&) { return token; };
  security.replace_login(std::move(login));
}

// A broker measures a session with its own clock.
bool may_clocks_drift(const Cluster& cluster) {
  return cluster.scenario.swarm || std::ranges::count(cluster.plan.faults, FaultKind::clock_drift, &FaultSpec::kind) > 0;
}

}  // namespace

std::shared_ptr<client::Security> AccessClient::login_of(const std::string& user, const std::string& password) {
  // A cached login has already derived its SCRAM key.
  auto& security = logins_[{user, password}];
  if (security != nullptr) return security;
  security = client_security(world_, security_, user, password);
  if (uses_tokens() && user != super_user && verifies_tokens(cluster_.plan))
    present_token(*security, signed_token(valid_claims(user)));
  return security;
}

std::shared_ptr<client::Security> AccessClient::login_of(std::string_view user) {
  return login_of(std::string{user}, first_password_of(security_, user));
}

bool AccessClient::is_served(client::Connection& connection) {
  return connection.call(protocol::MetadataRequest{}, deadline()).has_value();
}

void AccessClient::expect_rejection(std::shared_ptr<client::Security> security, std::string_view credential) {
  const auto link = connect(std::move(security), "misconfigured");
  judge(Permitted::never, link && is_served(**link), fmt::format("log in with {}", credential));
}

void AccessClient::try_bad_credential() {
  using enum CredentialFlaw;
  const std::uint64_t turn = next_mistake_++;
  if (!security_.uses_sasl()) {
    constexpr std::array flaws{std::pair{no_certificate, "no certificate"},
                               std::pair{untrusted_certificate, "an untrusted certificate"},
                               std::pair{expired_certificate, "an expired certificate"}};
    const auto& [flaw, text] = flaws.at(turn % flaws.size());
    return expect_rejection(client_security(world_, security_, user_, "", flaw), text);
  }
  if (uses_tokens()) try_bad_token(turn);
  // The super user always has a PLAIN password. A SCRAM login costs much more CPU time.
  const bool is_own = !uses_tokens() && random_.below(4) == 0;
  const std::string user = is_own ? user_ : std::string{super_user};
  const std::string right = is_own ? password_text(access_.current().password) : first_password_of(security_, user);
  std::string other_case = right;
  other_case.front() ^= 'a' - 'A';
  const std::array wrong{right.substr(0, right.size() / 2), right + " ", other_case, right.substr(0, right.size() - 1) + "\t",
                         first_password_of(security_, tenant_.user)};
  const std::string& password = wrong.at(turn % wrong.size());
  expect_rejection(login_of(user, password), fmt::format(R"(the wrong password "{}" of {})", password, user));
  if (is_own) expect_rejection(login_of(user + "-typo", right), "an unknown name");
}

void AccessClient::try_bad_token(std::uint64_t turn) {
  const bool is_verified = verifies_tokens(cluster_.plan);
  const auto attempt = [&](std::string token, std::string_view text) {
    auto security = client_security(world_, security_, user_, "");
    present_token(*security, std::move(token));
    expect_rejection(std::move(security), text);
  };
  Json claims = valid_claims(user_);
  if (turn % 4 == 0)
    attempt(signed_token(claims, random_.below(2) == 0 ? "current" : "retired", false), "a token of another key");
  if (turn % 4 == 1 && is_verified) attempt(protocol::sasl::unsigned_jwt(claims), "an unsigned token");
  const auto count =
      is_verified ? std::ssize(token_mistakes) : std::ranges::count(token_mistakes, false, &TokenMistake::needs_signature);
  const TokenMistake& mistake = token_mistakes.at(turn % static_cast<std::uint64_t>(count));
  claims.set(mistake.claim, *Json::parse(mistake.json));
  attempt(is_verified ? signed_token(claims) : protocol::sasl::unsigned_jwt(claims),
          fmt::format("a token whose {} is {}", mistake.claim, mistake.json));
}

// The token starts or ends near the present, so the outcome and the session's lifetime depend on the broker's clock.
void AccessClient::try_token_times(const Link& link) {
  using std::chrono::seconds;
  const bool is_verified = verifies_tokens(cluster_.plan);
  const seconds skew{is_verified ? broker_config().integer("sasl.oauthbearer.clock.skew.seconds") : 0};
  const Duration limit = broker_config().milliseconds("connections.max.reauth.ms");
  const Instant sent = cluster_.now();
  const Duration wall = world_.wall_now().time_since_epoch();
  const auto near = [&](Duration time) { return std::chrono::floor<seconds>(time) + seconds{random_.below(6)} - seconds{2}; };
  const std::array ends{wall - skew, wall + limit / 2, wall + seconds{3}, wall + skew + 2 * limit + seconds{10}};
  const std::size_t choice = random_.below(ends.size());
  const seconds expires = near(ends.at(choice));
  const seconds starts = choice + 1 == ends.size() ? near(wall + skew) : seconds{1};
  Json claims = valid_claims(user_);
  claims.set("exp", expires.count());
  claims.set(is_verified ? "nbf" : "iat", starts.count());
  const auto security = client_security(world_, security_, user_, "");
  present_token(*security, is_verified ? signed_token(claims) : protocol::sasl::unsigned_jwt(claims));
  const auto lifetime = client::authenticate(world_, *link, *security, deadline());
  if (!lifetime && !client::is_authentication_failure(lifetime.error())) return;
  // The broker has read a time between these two.
  const OffsetBounds clocks = cluster_.inspector->clocks().since(sent).nodes;
  const Duration doubt = clocks.highest - clocks.lowest + std::chrono::milliseconds{2};
  const Duration earliest = wall - doubt;
  const Duration latest = wall + (cluster_.now() - sent) + doubt;
  const std::string token =
      fmt::format("a token for the seconds {} to {} at {} ms", starts.count(), expires.count(), to_ms(wall));
  if (earliest - skew >= expires || latest + skew < starts)
    judge(Permitted::never, lifetime.has_value(), "log in with " + token);
  if (latest - skew < expires && earliest + skew >= starts)
    judge(Permitted::always, lifetime.has_value(), "log in with " + token);
  if (!lifetime) return;
  const auto left = [&](Duration now) {
    return std::clamp<Duration>(expires - now, {}, limit > Duration{} ? limit : Duration::max());
  };
  judge(Permitted::never, *lifetime < left(latest) || *lifetime > left(earliest),
        fmt::format("have a session of {} with {}", show(*lifetime), token));
  if (old_session_ != nullptr || may_clocks_drift(cluster_) || *lifetime > seconds{10}) return;
  old_session_ = link;
  old_session_ends_ = cluster_.now() + *lifetime + std::chrono::milliseconds{1};
}

// The connection has no login of its own, so it never re-authenticates by itself.
void AccessClient::try_session() {
  if (old_session_ != nullptr && cluster_.now() >= old_session_ends_) {
    broker_name_ = old_session_->endpoint().host;
    judge(Permitted::never, is_served(*std::exchange(old_session_, nullptr)), "use an expired session");
  }
  const auto admin = login_of(super_user);
  const auto link = connect(
      std::make_shared<client::Security>(std::shared_ptr<runtime::TlsContext>{admin, admin->tls()}, std::nullopt), "manual");
  if (!link) return;
  if (uses_tokens() && random_.below(2) == 0) return try_token_times(*link);
  client::Connection& connection = **link;
  const std::uint64_t mistake = random_.below(8);
  if (mistake < 4) {
    if (mistake > 0) (void)connection.call(protocol::SaslHandshakeRequest{mistake == 1 ? "GSSAPI" : "PLAIN"}, deadline());
    const std::string as_other = fmt::format("{1}{0}{2}{0}{3}", '\0', user_, super_user, admin->login()->password);
    if (mistake == 3) (void)connection.call(protocol::SaslAuthenticateRequest{{as_other.begin(), as_other.end()}}, deadline());
    const auto response = connection.call(protocol::MetadataRequest{}, deadline());
    return judge(Permitted::never, response && !response->brokers.empty(), "send a request after an incomplete login");
  }
  const auto own = login_of(tenant_.user);
  const auto lifetime = client::authenticate(world_, connection, *own, deadline());
  if (!lifetime) return;
  const Duration limit = broker_config().milliseconds("connections.max.reauth.ms");
  if (limit > Duration{})
    judge(Permitted::never, *lifetime == Duration{} || *lifetime > limit, "have a session beyond its limit");
  if (mistake == 4) {
    const auto other = uses_tokens() ? credentials(0) : admin;
    return judge(Permitted::never, client::authenticate(world_, connection, *other, deadline()).has_value(),
                 "become another user");
  }
  if (mistake == 5 && *lifetime > Duration{}) {
    const auto again = client::authenticate(world_, connection, *own, deadline());
    if (again || client::is_authentication_failure(again.error()))
      judge(Permitted::always, again.has_value(), "re-authenticate");
    if (!again) return;
  }
  if (limit == Duration{} || old_session_ != nullptr || may_clocks_drift(cluster_)) return;
  old_session_ = *link;
  old_session_ends_ = cluster_.now() + limit;
}

}  // namespace squall::scenarios::conformance
