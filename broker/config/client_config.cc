#include "broker/config/client_config.h"

#include <fmt/format.h>

#include <utility>

#include "broker/config/placeholders.h"
#include "broker/config/properties.h"
#include "broker/config/sasl_settings.h"
#include "broker/config/spelling.h"

namespace squall::broker {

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
  const auto options = source.environment.find("KAFKA_OPTS");
  const auto path = options == source.environment.end() ? std::nullopt : jaas_file_in(options->second);
  if (!path || !config.properties.contains("sasl.mechanism") || config.properties.contains("sasl.jaas.config")) return config;
  auto text = source.read_file(*path);
  if (!text) return std::unexpected(fmt::format("KAFKA_OPTS: cannot read {}: {}", *path, text.error()));
  config.jaas_file = *std::move(text);
  return config;
}

}  // namespace squall::broker
