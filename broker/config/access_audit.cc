#include "broker/config/access_audit.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/config/environment.h"
#include "broker/config/sasl_settings.h"
#include "broker/config/security_keys.h"
#include "broker/config/unsupported_keys.h"
#include "core/base/quote.h"

namespace squall::broker {
namespace {

class AccessAuditor {
 public:
  AccessAuditor(const BrokerConfig& config, const ConfigSource& source, const JavaProperties& ignored)
      : config_{config}, source_{source}, ignored_{ignored}, java_{source} {}

  [[nodiscard]] AccessAudit run() && {
    check_jvm();
    if (has_tls_) apply_revocation();
    for (const auto* role : {&config_.listeners, &config_.controller_listeners}) {
      for (const ListenerConfig& listener : *role) check_listener(listener);
    }
    if (config_.sasl) {
      for (const ListenerSasl& listener : config_.sasl->listeners) {
        for (const MechanismSettings& mechanism : listener.mechanisms) check_mechanism(mechanism);
      }
    }
    if (const auto host = blocked_host_name(config_.max_connections_by_address, config_.max_connections_per_ip)) {
      audit_.errors.push_back(*host);
    }
    check_unread_variables();
    // Several listeners may report the same setting.
    for (auto* lines : {&audit_.errors, &audit_.warnings}) {
      std::set<std::string> seen;
      std::erase_if(*lines, [&](const std::string& line) { return !seen.insert(line).second; });
    }
    return std::move(audit_);
  }

 private:
  static bool lists(std::string_view list, std::string_view name) { return std::ranges::count(parse_list(list), name) > 0; }

  // `harmless` lists values in lower case.
  void reject_unless(const JavaProperty* property, std::string_view harmless, std::string_view what) {
    if (property == nullptr || property->value.empty() || lists(harmless, lower_case(property->value))) return;
    audit_.errors.push_back(unsupported_restriction(*property, what));
  }

  [[nodiscard]] const JavaProperty* ignored_key(const ListenerConfig& listener, std::string_view key) const {
    auto found = ignored_.find(listener_prefix(listener.name).append(key));
    if (found == ignored_.end()) found = ignored_.find(key);
    return found == ignored_.end() ? nullptr : &found->second;
  }

  void check_jvm() {
    if (const auto& error = java_.error(); error && (has_tls_ || config_.sasl)) {
      audit_.errors.push_back(*error + "; the file may restrict clients, so correct or remove the option");
    }
    audit_.ipv4_only = is_java_true(java_.system("java.net.preferIPv4Stack"));
    const JavaProperty* const manager = java_.system("java.security.manager");
    if (manager != nullptr && !lists("allow,disallow", manager->value)) {
      audit_.errors.push_back(unsupported_restriction(*manager, "a security manager"));
    }
    for (const std::string_view name : {"ocsp.enable", "jdk.tls.disabledAlgorithms", "jdk.certpath.disabledAlgorithms"}) {
      const JavaProperty* const misplaced = has_tls_ ? java_.system(name) : nullptr;
      if (misplaced == nullptr) continue;
      audit_.warnings.push_back(misplaced->place +
                                ": ignored, as in Java; it belongs in the file of -Djava.security.properties");
    }
  }

  void apply_revocation() {
    const JavaProperty* const checks = java_.system("com.sun.net.ssl.checkRevocation");
    if (!is_java_true(checks)) return;
    const auto set_default = [&](const std::string& key, const char* value) {
      if (!config_.given().contains(key)) audit_.settings[key] = value;
    };
    if (is_java_true(java_.system("com.sun.security.enableCRLDP"))) set_default("ssl.crl.fetch.enable", "true");
    if (is_java_true(java_.security("com.sun.security.onlyCheckRevocationOfEECert"))) set_default("ssl.crl.scope", "leaf");
  }

  void check_listener(const ListenerConfig& listener) {
    const bool verifies_clients = verifies_client_certificates(config_, listener);
    if (uses_tls(listener.protocol)) audit_java_tls(config_, listener, java_, audit_);
    if (verifies_clients || uses_sasl(listener.protocol)) check_providers(listener);
    if (verifies_clients) {
      const JavaProperty* const own = ignored_key(listener, "ssl.trustmanager.algorithm");
      reject_unless(own != nullptr ? own : java_.security("ssl.TrustManagerFactory.algorithm"),
                    "pkix,sunpkix,x509,x.509,sunx509", "a custom trust manager");
    }
    // The start scripts of container images turn these variables into Kafka's keys.
    const auto require = [&](std::string_view image_key, std::string_view key) {
      const JavaProperty* const set = ignored_key(listener, image_key);
      if (set == nullptr || set->value.empty() || set->value == "none") return;
      audit_.errors.push_back(fmt::format("{}: not supported, so listener {} would admit more clients; set {}{} instead",
                                          set->place, listener.name, listener_prefix(listener.name), key));
    };
    if (verifies_clients && !has_trust_store(config_, listener)) require("ssl.truststore.filename", "ssl.truststore.location");
    if (uses_tls(listener.protocol)) {
      const std::string own_key = fmt::format("tls.{}.client.auth", lower_case(listener.name));
      const JavaProperty* const own = ignored_key(listener, own_key);
      const std::string image_key = own != nullptr && !own->value.empty() ? own_key : "tls.client.auth";
      const JavaProperty* const wanted = ignored_key(listener, image_key);
      const bool is_weaker = wanted != nullptr && lower_case(wanted->value) == "required" &&
                             lower_case(config_.listener_text(listener.name, "ssl.client.auth").value_or("")) != "required";
      if (!verifies_clients || is_weaker) require(image_key, "ssl.client.auth");
    }
  }

  // A provider can replace the trust manager or a SASL server.
  void check_providers(const ListenerConfig& listener) {
    reject_unless(ignored_key(listener, "security.providers"), "", "a Java security provider");
    for (const auto& [name, property] : java_.security_properties()) {
      const std::string provider = lower_case(property.value);
      const bool is_of_jdk = provider.starts_with("sun") || provider.starts_with("com.sun.") || provider.starts_with("jdk");
      if (name.starts_with("security.provider.") && !is_of_jdk) reject_unless(&property, "xmldsig", "a Java security provider");
    }
  }

  void check_mechanism(const MechanismSettings& settings) {
    const auto excluded_by = [&](const JavaProperty& property, std::string_view what) {
      audit_.errors.push_back(
          fmt::format("{}: excludes {}, which a listener uses; change the list or the listener", property.place, what));
    };
    const std::string_view name = to_string(settings.mechanism);
    const JavaProperty* const disabled = java_.security("jdk.sasl.disabledMechanisms");
    if (disabled != nullptr && lists(disabled->value, name)) excluded_by(*disabled, name);
    const std::string_view module = login_module_of(settings.mechanism);
    if (const JavaProperty* const allowed = java_.system("org.apache.kafka.allowed.login.modules")) {
      if (!lists(allowed->value, module)) excluded_by(*allowed, module);
    } else if (const JavaProperty* const banned = java_.system("org.apache.kafka.disallowed.login.modules")) {
      if (lists(banned->value, module)) excluded_by(*banned, module);
    }
    reject_unless(java_.security("login.configuration.provider"),
                  "sun.security.provider.configfile,com.sun.security.auth.login.configfile",
                  "a custom source of JAAS sections");
    reject_unless(java_.security("login.config.url.1"), "", "a further JAAS file");
    const auto* const rules = std::get_if<SignedTokenRules>(&settings.check);
    if (rules == nullptr) return;
    const JavaProperty* const urls = java_.system("org.apache.kafka.sasl.oauthbearer.allowed.urls");
    if (urls != nullptr && !lists(urls->value, rules->keys.url) && !lists(urls->value, "*")) {
      excluded_by(*urls, "sasl.oauthbearer.jwks.endpoint.url");
    }
    const JavaProperty* const checks = java_.system("com.sun.net.ssl.checkRevocation");
    if (is_java_true(checks) && rules->keys.url.starts_with("https:")) {
      audit_.errors.push_back(unsupported_restriction(*checks, "a revocation check of the JWKS endpoint's certificate"));
    }
  }

  // Whether this node could reject more clients if `name` had this value.
  [[nodiscard]] bool could_restrict(const std::string& name, std::string_view value) const {
    const std::string lower = lower_case(value);
    if (find_rejected_key(name) != nullptr) return name.contains(".policy.") && !value.empty();
    if (value.empty() || find_broker_config_key(name) == nullptr || config_.text(name) == value) return false;
    const std::string_view key = key_after_listener_prefix(name).value_or(name);
    const bool has_authorizer = !config_.text("authorizer.class.name").value_or("").empty();
    if (key == "listeners") return lower.contains("ssl:") || lower.contains("sasl_plaintext:");
    if (key == "listener.security.protocol.map") return secures_a_listener(lower);
    if (key == "authorizer.class.name") return true;
    if (key == "super.users") return has_authorizer && config_.given().contains(key);
    if (key == "allow.everyone.if.no.acl.found") return has_authorizer && config_.boolean(key) && lower != "true";
    if (key == "max.connections.per.ip") return value == "0";
    if (key == "max.connections.per.ip.overrides") return lower.ends_with(":0") || lower.contains(":0,");
    if (key == "principal.builder.class") return has_authorizer || has_tls_ || config_.sasl;
    if (key.starts_with("ssl.")) return has_tls_ && is_protective_key(key) && lower != "none" && lower != "false";
    if (!config_.sasl || key.contains("inter.broker")) return false;
    return is_protective_key(key) || key == "sasl.oauthbearer.jwks.endpoint.url" || key == jaas_file_property ||
           name.ends_with(".sasl.jaas.config");
  }

  [[nodiscard]] bool secures_a_listener(std::string_view protocol_map) const {
    return std::ranges::any_of(parse_list(protocol_map), [&](std::string_view entry) {
      const auto protocol = runtime::security_protocol_named(trim(entry.substr(entry.find(':') + 1)));
      const auto differs = [&](const ListenerConfig& listener) {
        return lower_case(listener.name) == trim(entry.substr(0, entry.find(':'))) && protocol != listener.protocol;
      };
      return protocol != runtime::SecurityProtocol::plaintext &&
             (std::ranges::any_of(config_.listeners, differs) || std::ranges::any_of(config_.controller_listeners, differs));
    });
  }

  void check_unread_variables() {
    const auto choice = source_.environment.find("SQUALL_KAFKA_ENV");
    if (source_.reads_kafka_variables || (choice != source_.environment.end() && !choice->second.empty())) return;
    for (const auto& [variable, value] : source_.environment) {
      const std::string key = key_of_variable(variable).value_or("");
      const auto overrides_it = [&](const auto& entry) { return entry.first == key; };
      if (key.empty() || std::ranges::any_of(source_.overrides, overrides_it) || !could_restrict(key, trim(value))) continue;
      audit_.errors.push_back(
          fmt::format("{}: {}: this protection would be off; pass --kafka-env to read KAFKA_* variables, or set "
                      "SQUALL_KAFKA_ENV=false to ignore them",
                      variable, key));
    }
  }

  const BrokerConfig& config_;
  const ConfigSource& source_;
  const JavaProperties& ignored_;
  JavaOptions java_;
  bool has_tls_ = config_.any_protocol(runtime::uses_tls);
  AccessAudit audit_;
};

}  // namespace

AccessAudit audit_access(const BrokerConfig& config, const ConfigSource& source, const JavaProperties& ignored) {
  return AccessAuditor{config, source, ignored}.run();
}

bool verifies_client_certificates(const BrokerConfig& config, const ListenerConfig& listener) {
  constexpr std::string_view key = "ssl.client.auth";
  if (!uses_tls(listener.protocol)) return false;
  if (uses_sasl(listener.protocol) && !config.given().contains(listener_prefix(listener.name).append(key))) return false;
  return lower_case(config.listener_text(listener.name, key).value_or("none")) != "none";
}

bool has_trust_store(const BrokerConfig& config, const ListenerConfig& listener) {
  return !config.listener_text(listener.name, "ssl.truststore.location").value_or("").empty() ||
         !config.listener_text(listener.name, "ssl.truststore.certificates").value_or("").empty();
}

std::optional<std::string> blocked_host_name(const ConnectionOverrides& overrides, std::size_t default_limit) {
  for (const auto& [host, limit] : overrides) {
    const bool is_address = host.contains(':') || host.find_first_not_of("0123456789.") == std::string::npos;
    if (is_address || limit > 0 || default_limit == 0) continue;
    return fmt::format(
        "max.connections.per.ip.overrides: host names are not supported, so '{}' could connect; write its IP address",
        quote(host));
  }
  return std::nullopt;
}

std::string unsupported_restriction(const JavaProperty& property, std::string_view what) {
  return fmt::format("{}: {} is not supported, so clients that Kafka rejects could connect; remove it to accept that",
                     property.place, what);
}

}  // namespace squall::broker
