#include "broker/config/client_config.h"

#include <fmt/format.h>

#include <utility>

#include "broker/config/config_keys.h"
#include "broker/config/java_options.h"
#include "broker/config/placeholders.h"
#include "broker/config/properties.h"
#include "broker/config/spelling.h"

namespace squall::broker {
namespace {

// kcat and the other librdkafka clients have their own names. Java's names win.
std::expected<void, std::string> translate_librdkafka_keys(ConfigValues& properties, const ConfigSource& source) {
  const auto take = [&](const std::string& key) {
    const auto entry = properties.extract(key);
    return entry.empty() ? std::string{} : entry.mapped();
  };
  if (properties.contains("sasl.mechanisms")) properties.emplace("sasl.mechanism", take("sasl.mechanisms"));
  const auto named = properties.find("sasl.mechanism");
  const auto mechanism = protocol::sasl::mechanism_named(named == properties.end() ? "" : named->second);
  if (mechanism && properties.contains("sasl.username")) {
    const protocol::sasl::LoginModule module{
        .class_name = std::string{login_module_of(*mechanism)},
        .options = {{"username", take("sasl.username")}, {"password", take("sasl.password")}}};
    properties.emplace("sasl.jaas.config", jaas_text(module));
  }
  const auto host_check = properties.find("ssl.endpoint.identification.algorithm");
  if (host_check != properties.end() && host_check->second == "none") host_check->second.clear();
  const ConfigValues pem_files{{"ssl.ca.location", "ssl.truststore.certificates"},
                               {"ssl.certificate.location", "ssl.keystore.certificate.chain"},
                               {"ssl.key.location", "ssl.keystore.key"}};
  for (const auto& [theirs, key] : pem_files) {
    const std::string store = key.starts_with("ssl.keystore") ? "ssl.keystore" : "ssl.truststore";
    if (!source.read_file || properties.contains(key) || properties.contains(store + ".location")) continue;
    const std::string path = take(theirs);
    if (path.empty() || path == "probe") continue;  // the system's certificate authorities
    const auto text = source.read_file(path);
    if (!text) return std::unexpected(fmt::format("{}: cannot read {}: {}; name a PEM file", theirs, path, text.error()));
    properties[key] = *text;
    properties[store + ".type"] = "PEM";
  }
  return {};
}

}  // namespace

std::expected<ClientConfig, std::string> parse_client_config(const ConfigSource& source) {
  std::string_view content = source.text;
  if (content.starts_with(utf8_byte_order_mark)) content.remove_prefix(utf8_byte_order_mark.size());
  const auto lines = parse_properties(content);
  if (!lines) return std::unexpected(fmt::format("{}:{}: {}", source.file, lines.error().line, lines.error().message));
  ClientConfig config;
  for (const Property& line : *lines) config.properties[line.key] = line.value;
  const ConfigValues providers = config.properties;
  for (auto& [key, value] : config.properties) {
    if (!value.contains("${")) continue;
    auto expanded = expand_placeholders(value, providers, source);
    if (!expanded) return std::unexpected(fmt::format("{}: {}: {}", source.file, key, expanded.error()));
    value = std::move(expanded->value);
  }
  if (const auto done = translate_librdkafka_keys(config.properties, source); !done) {
    return std::unexpected(fmt::format("{}: {}", source.file, done.error()));
  }
  const auto value_of = [&](std::string_view key) {
    const auto found = config.properties.find(key);
    return found == config.properties.end() ? std::string_view{} : trim(found->second);
  };
  if (!lower_case(value_of("security.protocol")).starts_with("sasl_") || !value_of("sasl.jaas.config").empty()) return config;
  const JavaOptions java{source};
  if (const auto& error = java.error()) return std::unexpected(*error);
  const JavaProperty* const file = java.system(jaas_file_property);
  if (file == nullptr) return config;
  auto sections = java.read_jaas_file(file->value);
  if (!sections) return std::unexpected(fmt::format("{}: {}", file->place, sections.error()));
  config.jaas_file = "KafkaClient {";
  for (const protocol::sasl::LoginModule& module : (*sections)["KafkaClient"]) config.jaas_file += jaas_text(module);
  config.jaas_file += "};";
  return config;
}

}  // namespace squall::broker
