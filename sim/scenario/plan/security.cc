#include "sim/scenario/plan/security.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/config/config_keys.h"
#include "sim/world/tls_store.h"

namespace squall::scenarios {
namespace {

std::string plain_login_module(const Plan& plan, const SecuritySpec& security) {
  std::set<std::string> users{std::string{super_user}};
  for (const WorkloadPlan& workload : plan.workloads) {
    if (security.mechanism != "PLAIN") break;
    if (!workload.user.empty()) users.insert(workload.user);
    if (std::ranges::count(workload.operations, AdminOperation::test_access) == 0) continue;
    for (std::size_t client = 0; client < workload.clients; ++client) {
      const std::string tester = access_tester_name(workload.index, client);
      users.insert({tester, tester + "-tenant"});
    }
  }
  for (const UserSpec& user : real_client_users(plan, security)) {
    if (security.mechanism == "PLAIN") users.insert(user.name);
  }
  std::string text =
      fmt::format(R"(org.apache.kafka.common.security.plain.PlainLoginModule required username="{}" password={})", super_user,
                  jaas_quoted(first_password_of(security, super_user)));
  for (const std::string& user : users) {
    const std::string key = "user_" + user;
    text += fmt::format(" {}={}", user.contains('@') ? jaas_quoted(key) : key, jaas_quoted(first_password_of(security, user)));
  }
  return text + ";";
}

// Nodes use PLAIN, which needs no credential in the metadata.
void add_sasl_settings(const Plan& plan, const SecuritySpec& security, broker::ConfigValues& values) {
  values["sasl.enabled.mechanisms"] = "PLAIN";
  values["sasl.mechanism.inter.broker.protocol"] = "PLAIN";
  values["sasl.mechanism.controller.protocol"] = "PLAIN";
  values["listener.name.client.plain.sasl.jaas.config"] = plain_login_module(plan, security);
  values["listener.name.controller.plain.sasl.jaas.config"] = plain_login_module(plan, security);
  if (security.mechanism == "PLAIN") return;
  values["listener.name.client.sasl.enabled.mechanisms"] = "PLAIN," + security.mechanism;
  values[fmt::format("listener.name.client.{}.sasl.jaas.config", broker::lower_case(security.mechanism))] =
      security.uses_scram() ? "org.apache.kafka.common.security.scram.ScramLoginModule required;"
                            : "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;";
}

void add_tls_settings(const Plan& plan, const SecuritySpec& security, const ServerPlan& server, broker::ConfigValues& values) {
  values["ssl.keystore.type"] = "PEM";
  values["ssl.truststore.type"] = "PEM";
  values["ssl.truststore.certificates"] = sim::trust_store_text({std::string{cluster_authority}});
  if (replaces_certificates(plan)) {
    values["ssl.keystore.location"] = server_key_store_path;
    values["squall.ssl.reload.interval.ms"] = std::to_string(to_ms(key_store_check_interval));
  } else {
    values["ssl.keystore.key"] = server_key_store(server);
    values["ssl.keystore.certificate.chain"] = server_key_store(server);
  }
  if (security.uses_sasl()) return;
  values["ssl.client.auth"] = "required";
  values["ssl.principal.mapping.rules"] = "RULE:^CN=([^,]*).*$/$1/";
}

}  // namespace

std::string first_password_of(const SecuritySpec& security, std::string_view user) {
  const auto declared = std::ranges::find(security.users, user, &UserSpec::name);
  return declared == security.users.end() || declared->password.empty() ? fmt::format("{}-secret", user) : declared->password;
}

std::vector<UserSpec> real_client_users(const Plan& plan, const SecuritySpec& security) {
  if (security.users.empty() && plan.outside_clients) return {UserSpec{.name = "application"}};
  return security.users;
}

std::string jaas_quoted(std::string_view text) {
  std::string quoted = "\"";
  for (const char letter : text) {
    if (letter == '"' || letter == '\\') quoted += '\\';
    quoted += letter;
  }
  return quoted + '"';
}

std::string access_tester_name(std::size_t workload, std::size_t client) {
  return fmt::format("tester-{}-{}", workload + 1, client + 1);
}

bool replaces_certificates(const Plan& plan) {
  return std::ranges::count(plan.faults, FaultKind::expire_certificate, &FaultSpec::kind) > 0;
}

std::string server_key_store(const ServerPlan& server, WallTime expires) {
  return sim::key_store_text({.subject = fmt::format("CN={},OU={}", super_user, server.name),
                              .issuer = std::string{cluster_authority},
                              .hosts = {server.name},
                              .not_after = expires});
}

void add_security_settings(const Plan& plan, const SecuritySpec& security, const ServerPlan& server,
                           broker::ConfigValues& values) {
  constexpr std::string_view unsecured = "PLAINTEXT";
  std::string& listeners = values["listeners"];
  if (listeners.starts_with(unsecured)) listeners.replace(0, unsecured.size(), "CLIENT");
  if (server.is_broker) values["inter.broker.listener.name"] = "CLIENT";
  values["listener.security.protocol.map"] = fmt::format("CLIENT:{0},CONTROLLER:{0}", security.protocol);
  values["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
  values["super.users"] = fmt::format("User:{}", super_user);
  if (security.uses_sasl()) add_sasl_settings(plan, security, values);
  if (security.uses_tls()) add_tls_settings(plan, security, server, values);
}

}  // namespace squall::scenarios
