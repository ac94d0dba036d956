#include "sim/features/applications/network/client_credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "core/base/assert.h"
#include "core/protocol/sasl/crypto.h"
#include "sim/features/applications/network/tls_terminator.h"
#include "sim/scenario/plan/security.h"

namespace squall::scenarios {
namespace {

std::string property_variable(std::string name) {
  for (char& letter : name) letter = letter == '.' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  return name;
}

std::string client_properties_text(const std::map<std::string, std::string>& properties, bool is_for_java) {
  std::string text;
  for (const auto& [key, value] : properties) {
    text += key + "=";
    for (const char letter : value) text.append(is_for_java && letter == '\\' ? 2 : 1, letter);
    text += '\n';
  }
  return text;
}

constexpr std::chrono::seconds year_2100{4'102'444'800};

std::string unsigned_token_of(const std::string& user, std::chrono::seconds expires = year_2100) {
  const std::string claims = fmt::format(R"({{"sub":"{}","iat":1,"exp":{}}})", user, expires.count());
  return fmt::format("{}.{}.", protocol::sasl::to_base64url(as_bytes(R"({"alg":"none"})")),
                     protocol::sasl::to_base64url(as_bytes(claims)));
}

}  // namespace

ClientCredentials::ClientCredentials(const Plan& plan, SecuritySpec security, std::string directory,
                                     const std::string& advertised_host)
    : security_{std::move(security)}, users_{real_client_users(plan, security_)}, directory_{std::move(directory)} {
  SQUALL_ASSERT(!users_.empty(), "real clients have a user");
  if (!security_.uses_tls()) return;
  std::vector<std::string> hosts{"localhost", "kafka"};
  for (const ServerPlan& server : plan.servers) {
    if (server.is_broker) hosts.push_back(server.name);
  }
  if (advertised_host != "127.0.0.1" && std::ranges::count(hosts, advertised_host) == 0) hosts.push_back(advertised_host);
  tls_ = std::make_unique<TlsTerminator>(security_, hosts);
}

ClientCredentials::~ClientCredentials() = default;

std::unique_ptr<TerminatedTls> ClientCredentials::accept(bool has_certificate_expired) {
  return tls_ ? tls_->accept(has_certificate_expired) : nullptr;
}

std::string ClientCredentials::path_of(const std::string& user, std::string_view file) const {
  return fmt::format("{}/{}.{}", directory_, user, file);
}

std::string ClientCredentials::lifetime_option(fmt::format_string<std::int64_t> form) const {
  if (security_.token_lifetime == Duration{}) return {};
  return fmt::format(form, std::chrono::ceil<std::chrono::seconds>(security_.token_lifetime).count());
}

void ClientCredentials::write_tokens(const std::string& outer_directory, WallTime now) const {
  const auto end = std::chrono::ceil<std::chrono::seconds>(now.time_since_epoch() + security_.token_lifetime);
  for (const UserSpec& user : users_)
    std::ofstream{std::filesystem::path{outer_directory} / (user.name + ".token")} << unsigned_token_of(user.name, end);
}

ClientCredentials::Properties ClientCredentials::java_properties(const std::string& user) const {
  Properties properties{{"security.protocol", security_.protocol}};
  const auto add_store = [&](const std::string& prefix, const std::string& path) {
    properties[prefix + ".type"] = "PKCS12";
    properties[prefix + ".location"] = path;
    properties[prefix + ".password"] = test_store_password;
  };
  if (tls_) add_store("ssl.truststore", directory_ + "/truststore.p12");
  if (!security_.uses_sasl()) {
    add_store("ssl.keystore", path_of(user, "keystore.p12"));
    return properties;
  }
  const std::string module =
      security_.mechanism == "OAUTHBEARER"
          ? "oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=" + jaas_quoted(user) +
                lifetime_option(" unsecuredLoginLifetimeSeconds=\"{}\"")
          : fmt::format("{}LoginModule required username={} password={}",
                        security_.uses_scram() ? "scram.Scram" : "plain.Plain", jaas_quoted(user),
                        jaas_quoted(first_password_of(security_, user)));
  properties["sasl.mechanism"] = security_.mechanism;
  properties["sasl.jaas.config"] = fmt::format("org.apache.kafka.common.security.{};", module);
  return properties;
}

ClientCredentials::Properties ClientCredentials::librdkafka_properties(const std::string& user) const {
  Properties properties{{"security.protocol", security_.protocol}};
  if (tls_) properties["ssl.ca.location"] = directory_ + "/ca.pem";
  if (!security_.uses_sasl()) {
    properties["ssl.certificate.location"] = path_of(user, "certificate.pem");
    properties["ssl.key.location"] = path_of(user, "key.pem");
    return properties;
  }
  properties["sasl.mechanism"] = security_.mechanism;
  if (security_.mechanism == "OAUTHBEARER") {
    properties["enable.sasl.oauthbearer.unsecure.jwt"] = "true";
    properties["sasl.oauthbearer.config"] = "principal=" + user + lifetime_option(" lifeSeconds={}");
  } else {
    properties["sasl.username"] = user;
    properties["sasl.password"] = first_password_of(security_, user);
  }
  return properties;
}

std::map<std::string, std::string> ClientCredentials::variables(std::string_view application) const {
  const auto lists_it = [&](const UserSpec& one) { return std::ranges::count(one.applications, application) > 0; };
  const auto found = std::ranges::find_if(users_, lists_it);
  const std::string& user = (found == users_.end() ? users_.front() : *found).name;
  Properties variables{{"SQUALL_CREDENTIALS", directory_},
                       {"SQUALL_JAVA_PROPERTIES", path_of(user, "java.properties")},
                       {"SQUALL_LIBRDKAFKA_PROPERTIES", path_of(user, "librdkafka.properties")},
                       {"SPRING_KAFKA_SECURITY_PROTOCOL", security_.protocol}};
  for (const auto& [key, value] : librdkafka_properties(user)) variables[property_variable("kafka." + key)] = value;
  for (const auto& [key, value] : java_properties(user)) {
    variables[property_variable("kafka." + key)] = value;
    variables[property_variable("spring.kafka.properties." + key)] = value;
  }
  if (security_.mechanism == "OAUTHBEARER")
    variables.insert({{"KAFKA_OAUTH_TOKEN", unsigned_token_of(user)}, {"KAFKA_OAUTH_TOKEN_FILE", path_of(user, "token")}});
  return variables;
}

std::expected<void, std::string> ClientCredentials::write_files(const std::string& outer_directory) {
  std::map<std::string, std::string> files;
  if (tls_) {
    files["ca.pem"] = tls_->authority().root().certificate_pem();
    files["truststore.p12"] = tls_->authority().trust_store();
  }
  for (const UserSpec& user : users_) {
    files[user.name + ".java.properties"] = client_properties_text(java_properties(user.name), true);
    files[user.name + ".librdkafka.properties"] = client_properties_text(librdkafka_properties(user.name), false);
    if (security_.mechanism == "OAUTHBEARER") files[user.name + ".token"] = unsigned_token_of(user.name);
    if (security_.uses_sasl()) continue;
    const TestIdentity identity = tls_->authority().issue_client(user.name);
    files[user.name + ".certificate.pem"] = identity.certificate_pem();
    files[user.name + ".key.pem"] = identity.key_pem();
    files[user.name + ".keystore.p12"] = tls_->authority().key_store(identity);
  }
  std::error_code ignored;  // the first write reports it
  std::filesystem::create_directories(outer_directory, ignored);
  for (const auto& [name, content] : files) {
    std::ofstream file{std::filesystem::path{outer_directory} / name, std::ios::binary};
    if (file << content << std::flush) continue;
    return std::unexpected(fmt::format("cannot write {}/{}: {}", directory_, name, std::generic_category().message(errno)));
  }
  return {};
}

}  // namespace squall::scenarios
