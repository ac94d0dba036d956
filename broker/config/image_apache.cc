// Listeners and stores in the images of Apache and Confluent.
#include <fmt/format.h>

#include <algorithm>

#include "broker/config/config_keys.h"
#include "broker/config/image.h"

namespace squall::broker::image {
namespace {

std::string on_all_addresses(std::string_view advertised) {
  std::string listeners;
  for (std::string entry : parse_list(advertised)) {
    const std::size_t scheme = entry.find("://");
    const std::size_t port = entry.rfind(':');
    if (scheme != std::string::npos && port > scheme) {
      entry.replace(scheme + 3, port - scheme - 3, entry.contains('[') ? "[::]" : "0.0.0.0");
    }
    listeners += (listeners.empty() ? "" : ",") + entry;
  }
  return listeners;
}

std::string secret_path(const Container& container, const std::string& variable) {
  const std::string name = container.variable(variable);
  const std::string path = container.path("/etc/kafka/secrets/" + name);
  return name.starts_with('/') && !container.exists(path) ? name : path;
}

// Where the scripts read a store's variables, those replace its location and password. Elsewhere they are defaults.
void apply_named_store(Container& container, const std::string& store, bool scripts_read_it, bool is_needed) {
  SettingList& settings = container.settings;
  const auto applies = [&](const std::string& variable, const std::string& key) {
    if (!container.has(variable)) return false;
    const bool exists = container.exists(secret_path(container, variable));
    return settings.value(key).empty() ? exists || is_needed : exists && scripts_read_it;
  };
  const std::string prefix = "ssl." + lower_case(store);
  if (settings.has(prefix + ".key") || settings.has(prefix + ".certificates")) return;
  const std::string file = "KAFKA_SSL_" + store + "_FILENAME";
  if (applies(file, prefix + ".location")) settings.set(prefix + ".location", secret_path(container, file), file);
  if (settings.value(prefix + ".location").empty()) return;
  const auto read_password = [&](const std::string& owner) {
    const std::string variable = "KAFKA_SSL_" + owner + "_CREDENTIALS";
    const std::string key = "ssl." + lower_case(owner) + ".password";
    if (!applies(variable, key)) return;
    if (const auto text = container.read(secret_path(container, variable))) {
      return settings.set(key, unescape_property_value(*text).value_or(*text), variable);
    }
    // A common mistake is to give the password itself, so the value is not shown.
    settings.errors.push_back(fmt::format("{}: names no readable file in {}; mount the password file there, or set {}",
                                          variable, container.path("/etc/kafka/secrets"), key));
  };
  if (lower_case(settings.value(prefix + ".type")) != "pem") read_password(store);
  if (store == "KEYSTORE") read_password("KEY");
}

}  // namespace

void apply_apache_listeners(Container& container) {
  SettingList& settings = container.settings;
  if (const Property* const advertised = settings.find("advertised.listeners")) {
    const Property* const listeners = settings.find("listeners");
    if (advertised->variable.empty() || listeners != nullptr) return;
    // A --config file keeps the default port, to which the container's port may be mapped.
    if (!container.source.file.empty() && advertised->value.starts_with("PLAINTEXT:") && !advertised->value.contains(','))
      return;
    return settings.set("listeners", on_all_addresses(advertised->value), advertised->variable);
  }
  if (container.has_file() || container.dialect == Dialect::bitnami) return;
  for (const char* key :
       {"listeners", "zookeeper.connect", "controller.quorum.voters", "controller.quorum.bootstrap.servers"}) {
    if (settings.has(key)) return;
  }
  settings.set("advertised.listeners", "PLAINTEXT://localhost:9092", default_origin);
  container.default_to_single_replicas();
}

void apply_named_stores(Container& container) {
  SettingList& settings = container.settings;
  const auto any_setting = [&](std::string_view suffix, std::string_view value) {
    return std::ranges::any_of(settings.entries, [&](const Property& one) {
      return one.key.ends_with(suffix) && lower_case(one.value).starts_with(value);
    });
  };
  const bool uses_tls = container.uses_tls();
  if (uses_tls) {
    const bool is_advertised = container.variable("KAFKA_ADVERTISED_LISTENERS").contains("SSL://");
    apply_named_store(container, "KEYSTORE", is_advertised, !any_setting("ssl.keystore.location", "/"));
    apply_named_store(container, "TRUSTSTORE", is_advertised && container.variable("KAFKA_SSL_CLIENT_AUTH").starts_with("requ"),
                      any_setting("ssl.client.auth", "requ") && !any_setting("ssl.truststore.location", "/"));
  }
  for (const std::string_view key : {"ssl.keystore.filename", "ssl.keystore.credentials", "ssl.key.credentials",
                                     "ssl.truststore.filename", "ssl.truststore.credentials"}) {
    const Property* const entry = settings.find(key);
    if (entry == nullptr || !entry->variable.starts_with("KAFKA_SSL_")) continue;
    // The access audit rejects a listener that is left without its trust store.
    if (uses_tls && key == "ssl.truststore.filename" && settings.value("ssl.truststore.location").empty()) continue;
    if (!uses_tls) settings.warn(key, "ignored: no listener uses TLS");
    settings.erase(key);
  }
}

void apply_confluent_local_defaults(Container& container) {
  const ConfigValues defaults{
      {"listeners", "PLAINTEXT://localhost:29092,CONTROLLER://localhost:29093,PLAINTEXT_HOST://0.0.0.0:9092"},
      {"advertised.listeners", "PLAINTEXT://localhost:29092,PLAINTEXT_HOST://localhost:9092"},
      {"listener.security.protocol.map", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT"},
      {"group.initial.rebalance.delay.ms", "0"}};
  for (const auto& [key, value] : defaults) container.settings.set_default(key, value, default_origin);
  container.default_to_single_replicas();
}

}  // namespace squall::broker::image
