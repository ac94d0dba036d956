#include "core/client/sasl_login.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/base/config_text.h"
#include "core/base/json.h"
#include "core/base/quote.h"

namespace squall::client {
namespace login_settings {
namespace {

using protocol::sasl::LoginModule;
using Done = std::expected<void, PropertyProblem>;

constexpr std::string_view jaas_key = "sasl.jaas.config";
constexpr std::string_view handler_key = "sasl.login.callback.handler.class";

std::unexpected<PropertyProblem> problem(std::string_view key, std::string message) {
  return std::unexpected(PropertyProblem{.key = std::string{key}, .message = std::move(message)});
}

// The options whose names start with `prefix`, without it.
protocol::sasl::Extensions options_after(const LoginModule& module, std::string_view prefix) {
  protocol::sasl::Extensions found;
  for (const auto& [name, value] : module.options) {
    if (name.starts_with(prefix) && name != prefix) found.emplace(name.substr(prefix.size()), value);
  }
  return found;
}

Done read_unsigned_token(const LoginModule& module, SaslLogin& login) {
  Json claims = Json::object();
  for (const auto& [name, value] : options_after(module, "unsecuredLoginStringClaim_")) claims.set(name, value);
  for (const auto& [name, value] : options_after(module, "unsecuredLoginNumberClaim_")) {
    const auto number = Json::parse(value);
    if (!number || !number->real()) return problem(jaas_key, "an unsecuredLoginNumberClaim_ option is not a number");
    claims.set(name, *number);
  }
  // The first character is the separator.
  for (const auto& [name, value] : options_after(module, "unsecuredLoginListClaim_")) {
    const bool is_empty = value.size() < 2;
    claims.set(name, is_empty ? Json::array()
                              : Json::array(protocol::sasl::split_fields(std::string_view{value}.substr(1), value[0])));
  }
  const auto seconds = config_text::parse_integer(module.option("unsecuredLoginLifetimeSeconds").value_or("3600"));
  if (!seconds || *seconds < 0 || *seconds > INT32_MAX) {
    return problem(jaas_key, "unsecuredLoginLifetimeSeconds must be a whole number of seconds");
  }
  if (!claims.members().empty())
    login.token = UnsignedToken{.claims_json = claims.dump(), .lifetime = std::chrono::seconds{*seconds}};
  login.extensions = options_after(module, "unsecuredLoginExtension_");
  return {};
}

Done read_token_endpoint(const LoginModule& module, const PropertyLookup& lookup, SaslLogin& login) {
  for (const std::string_view key : {"sasl.oauthbearer.assertion.file", "sasl.oauthbearer.assertion.private.key.file"}) {
    if (lookup(key)) return problem(key, "assertions are not supported; use a client secret, or a token in a file: URL");
  }
  if (auto known = check_java_class(lookup, "sasl.oauthbearer.jwt.retriever.class",
                                    "DefaultJwtRetriever,ClientCredentialsJwtRetriever,FileJwtRetriever");
      !known) {
    return known;
  }
  auto source = read_url_source(lookup, "sasl.oauthbearer.token.endpoint.url", module);
  if (!source) return std::unexpected(std::move(source.error()));
  const auto setting = [&](std::string_view key, std::string_view option) {
    return lookup(key).value_or(module.option(option).value_or(""));
  };
  TokenEndpoint endpoint{.source = *std::move(source),
                         .client_id = setting("sasl.oauthbearer.client.credentials.client.id", "clientId"),
                         .client_secret = setting("sasl.oauthbearer.client.credentials.client.secret", "clientSecret"),
                         .scope = setting("sasl.oauthbearer.scope", "scope")};
  if (config_text::parse_boolean(lookup("sasl.oauthbearer.header.urlencode").value_or("false")).value_or(false)) {
    endpoint.client_id = form_encoded(endpoint.client_id);
    endpoint.client_secret = form_encoded(endpoint.client_secret);
  }
  const bool is_complete = endpoint.source.is_file() || (!endpoint.client_id.empty() && !endpoint.client_secret.empty());
  if (is_complete) login.token = std::move(endpoint);
  login.extensions = options_after(module, "extension_");
  return {};
}

}  // namespace
}  // namespace login_settings

bool SaslLogin::has_credentials() const {
  if (mechanism == protocol::sasl::Mechanism::oauthbearer) return !std::holds_alternative<std::monostate>(token);
  return !user.empty() && !password.empty();
}

std::string_view missing_credentials(protocol::sasl::Mechanism mechanism) {
  return mechanism == protocol::sasl::Mechanism::oauthbearer
             ? "clientId and clientSecret, or unsecuredLoginStringClaim_sub without a login callback handler"
             : "username and password";
}

std::expected<void, PropertyProblem> check_java_class(const PropertyLookup& lookup, std::string_view key,
                                                      std::string_view names) {
  const auto value = lookup(key);
  if (!value) return {};
  const auto is_named = [&](const std::string& name) { return value->ends_with("." + name); };
  if (value->starts_with("org.apache.kafka.") && std::ranges::any_of(config_text::parse_list(names), is_named)) return {};
  return login_settings::problem(
      key, fmt::format("'{}' is a Java plug-in, which Squall cannot run; remove the setting, or name Kafka's own {}",
                       quote(*value), names.substr(0, names.find(','))));
}

std::expected<void, PropertyProblem> check_login_classes(protocol::sasl::Mechanism mechanism, const PropertyLookup& lookup) {
  const bool is_bearer = mechanism == protocol::sasl::Mechanism::oauthbearer;
  if (auto known = check_java_class(lookup, "sasl.login.class", "DefaultLogin,OAuthBearerRefreshingLogin"); !known)
    return known;
  if (auto known = check_java_class(lookup, "sasl.client.callback.handler.class",
                                    "SaslClientCallbackHandler,OAuthBearerSaslClientCallbackHandler");
      !known) {
    return known;
  }
  // A setting without a mechanism prefix may be meant for OAUTHBEARER on the same node.
  return check_java_class(lookup, login_settings::handler_key,
                          is_bearer ? "OAuthBearerLoginCallbackHandler,OAuthBearerUnsecuredLoginCallbackHandler"
                                    : "AbstractLogin$DefaultLoginCallbackHandler,OAuthBearerLoginCallbackHandler");
}

std::expected<UrlSource, PropertyProblem> read_url_source(const PropertyLookup& lookup, std::string_view key,
                                                          const protocol::sasl::LoginModule& module) {
  UrlSource source{.url = lookup(key).value_or(""), .options = module.options};
  if (source.url.empty())
    return login_settings::problem(key, "is not set; give the URL of the identity provider, or of a file");
  if (auto wrong = check_source_url(source.url)) return login_settings::problem(key, *std::move(wrong));
  for (const auto& [name, timeout] : {std::pair{"sasl.login.connect.timeout.ms", &source.connect_timeout},
                                      std::pair{"sasl.login.read.timeout.ms", &source.read_timeout}}) {
    const auto text = lookup(name);
    if (!text) continue;
    const auto ms = config_text::parse_integer(*text);
    if (!ms || *ms < 0 || *ms > INT32_MAX) return login_settings::problem(name, "must be a whole number of milliseconds");
    if (*ms > 0) *timeout = std::chrono::milliseconds{*ms};
  }
  return source;
}

std::expected<SaslLogin, PropertyProblem> read_sasl_login(protocol::sasl::Mechanism mechanism,
                                                          const protocol::sasl::LoginModule& module,
                                                          const PropertyLookup& lookup) {
  using login_settings::jaas_key;
  using login_settings::problem;
  if (auto known = check_login_classes(mechanism, lookup); !known) return std::unexpected(std::move(known.error()));
  if (module.class_name != login_module_of(mechanism)) {
    return problem(jaas_key,
                   fmt::format("the login module for {} must be {}", to_string(mechanism), login_module_of(mechanism)));
  }
  SaslLogin login{.mechanism = mechanism};
  if (mechanism != protocol::sasl::Mechanism::oauthbearer) {
    if (config_text::parse_boolean(module.option("tokenauth").value_or("false")).value_or(false)) {
      return problem(jaas_key, "delegation tokens are not supported; remove tokenauth and use a SCRAM user");
    }
    login.user = module.option("username").value_or("");
    login.password = module.option("password").value_or("");
    return login;
  }
  const bool has_endpoint = lookup(login_settings::handler_key).value_or("").ends_with(".OAuthBearerLoginCallbackHandler");
  auto read = has_endpoint ? login_settings::read_token_endpoint(module, lookup, login)
                           : login_settings::read_unsigned_token(module, login);
  if (!read) return std::unexpected(std::move(read.error()));
  for (const auto& [name, value] : login.extensions) {
    if (!protocol::sasl::is_valid_extension(name, value)) {
      return problem(jaas_key, "an extension is invalid; its name must be letters other than 'auth', and its value ASCII text");
    }
  }
  return login;
}

}  // namespace squall::client
