#include "sim/engine/credentials.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/assert.h"
#include "core/protocol/sasl/jwt.h"
#include "sim/scenario/plan/security.h"
#include "sim/world/tls_store.h"

namespace squall::scenarios {
namespace {

protocol::sasl::Mechanism sasl_mechanism_of(const SecuritySpec& security) {
  using enum protocol::sasl::Mechanism;
  if (security.uses_scram()) return security.mechanism.ends_with("256") ? scram_sha_256 : scram_sha_512;
  return security.mechanism == "PLAIN" ? plain : oauthbearer;
}

std::shared_ptr<runtime::TlsContext> client_tls(runtime::World& world, const SecuritySpec& security, std::string_view user,
                                                CredentialFlaw flaw) {
  runtime::TlsSettings settings;
  settings.trust_store = {.origin = "trust store", .content = sim::trust_store_text({std::string{cluster_authority}})};
  if (!security.uses_sasl() && flaw != CredentialFlaw::no_certificate) {
    sim::SimCertificate certificate{.subject = fmt::format("CN={}", user), .issuer = std::string{cluster_authority}};
    if (flaw == CredentialFlaw::untrusted_certificate) certificate.issuer = "another-ca";
    if (flaw == CredentialFlaw::expired_certificate) certificate.not_after = wall_time_ms(1);
    settings.key_store = {.origin = "key store", .content = sim::key_store_text(certificate)};
  }
  auto loaded = world.load_tls(settings);
  SQUALL_ASSERT(loaded.has_value(), "the harness writes well-formed stores");
  return std::make_shared<runtime::TlsContext>(std::move(*loaded));
}

client::SaslLogin client_login(const SecuritySpec& security, std::string_view user, std::string password, CredentialFlaw flaw) {
  client::SaslLogin login;
  login.mechanism = user == super_user ? protocol::sasl::Mechanism::plain : sasl_mechanism_of(security);
  if (login.mechanism == protocol::sasl::Mechanism::oauthbearer) {
    // Far from the present, so that no clock fault changes whether it is valid.
    Json claims = Json::object();
    claims.set("sub", user);
    claims.set("iat", 1);
    claims.set("exp", flaw == CredentialFlaw::expired_token ? std::int64_t{100'000'000} : std::int64_t{4'000'000'000});
    login.token = [token = protocol::sasl::unsigned_jwt(claims)](runtime::World&) { return token; };
  } else {
    login.user = user;
    login.password = std::move(password);
  }
  return login;
}

}  // namespace

std::shared_ptr<client::Security> client_security(runtime::World& world, const SecuritySpec& security, std::string_view user,
                                                  std::string password, CredentialFlaw flaw) {
  auto tls = security.uses_tls() ? client_tls(world, security, user, flaw) : nullptr;
  if (!security.uses_sasl()) return std::make_shared<client::Security>(std::move(tls), std::nullopt);
  return std::make_shared<client::Security>(std::move(tls), client_login(security, user, std::move(password), flaw));
}

bool start_simulated_tls(runtime::World& world, const SecuritySpec& security, std::string_view user,
                         std::unique_ptr<runtime::Connection>& connection) {
  if (!security.uses_tls()) return true;
  if (user.find_first_of("|\r\n") != std::string_view::npos) return false;  // only in an edited recording
  const std::string host = connection->peer().host;
  return client_tls(world, security, user, CredentialFlaw::none)->connect(connection, host, end_of_time).has_value();
}

protocol::AlterUserScramCredentialsRequest scram_change(const SecuritySpec& security, const std::string& user,
                                                        const std::string& password) {
  const protocol::sasl::Mechanism mechanism = sasl_mechanism_of(security);
  protocol::sasl::ScramParameters parameters;
  parameters.iterations = 4096;
  parameters.salt.assign(user.begin(), user.end());
  protocol::AlterUserScramCredentialsRequest request;
  auto& change = request.upsertions.emplace_back();
  change.name = user;
  change.mechanism = scram_mechanism_code(security);
  change.iterations = parameters.iterations;
  change.salt = parameters.salt;
  change.salted_password = protocol::sasl::salted_password(mechanism, password, parameters);
  return request;
}

}  // namespace squall::scenarios
