#include "core/client/client_properties.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/config_text.h"
#include "core/base/quote.h"
#include "core/client/tls_properties.h"
#include "core/runtime/security_protocol.h"

namespace squall::client {
namespace {

std::expected<protocol::sasl::LoginModule, std::string> client_login_module(protocol::sasl::Mechanism mechanism,
                                                                            const PropertyLookup& lookup,
                                                                            std::string_view jaas_file) {
  if (const auto text = lookup("sasl.jaas.config")) {
    auto module = protocol::sasl::parse_jaas_config(*text);
    if (!module) return std::unexpected("sasl.jaas.config: " + module.error());
    return module;
  }
  auto sections = protocol::sasl::parse_jaas_file(jaas_file);
  if (!sections) return std::unexpected("java.security.auth.login.config: " + sections.error());
  const auto& modules = (*sections)["KafkaClient"];
  const auto found = std::ranges::find(modules, login_module_of(mechanism), &protocol::sasl::LoginModule::class_name);
  if (found != modules.end()) return *found;
  return std::unexpected(fmt::format("sasl.jaas.config: is not set; set it to '{} required ...;' with {}",
                                     login_module_of(mechanism), missing_credentials(mechanism)));
}

std::expected<SaslLogin, std::string> client_login(const PropertyLookup& lookup, std::string_view jaas_file) {
  const std::string name = lookup("sasl.mechanism").value_or("");
  if (name.empty())
    return std::unexpected(fmt::format("sasl.mechanism: is not set; set it to {}", protocol::sasl::mechanism_names));
  const auto mechanism = protocol::sasl::mechanism_named(name);
  if (!mechanism) {
    return std::unexpected(
        fmt::format("sasl.mechanism: '{}' is not supported; set it to {}", quote(name), protocol::sasl::mechanism_names));
  }
  const auto module = client_login_module(*mechanism, lookup, jaas_file);
  if (!module) return std::unexpected(module.error());
  auto login = read_sasl_login(*mechanism, *module, lookup);
  if (!login) return std::unexpected(fmt::format("{}: {}", login.error().key, login.error().message));
  if (!login->has_credentials())
    return std::unexpected(fmt::format("sasl.jaas.config: add {}", missing_credentials(*mechanism)));
  return *std::move(login);
}

}  // namespace

std::expected<std::shared_ptr<Security>, std::string> security_from_properties(runtime::World& world,
                                                                               const ClientProperties& properties,
                                                                               std::string_view jaas_file) {
  const auto as_given = [&](std::string_view key) {
    const auto found = properties.find(key);
    return found == properties.end() ? std::nullopt : std::optional{std::string{config_text::trim(found->second)}};
  };
  const PropertyLookup unless_empty = [&](std::string_view key) {
    auto value = as_given(key);
    return value && value->empty() ? std::nullopt : value;
  };
  const auto protocol = runtime::security_protocol_named(unless_empty("security.protocol").value_or("PLAINTEXT"));
  if (!protocol) return std::unexpected("security.protocol: must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  if (*protocol == runtime::SecurityProtocol::plaintext) return nullptr;
  std::shared_ptr<runtime::TlsContext> tls;
  if (uses_tls(*protocol)) {
    auto context = create_tls_context(world, as_given);
    if (!context) return std::unexpected(std::move(context.error()));
    tls = *std::move(context);
  }
  if (!uses_sasl(*protocol)) return std::make_shared<Security>(std::move(tls), std::nullopt);
  auto login = client_login(unless_empty, jaas_file);
  if (!login) return std::unexpected(std::move(login.error()));
  return std::make_shared<Security>(std::move(tls), *std::move(login));
}

}  // namespace squall::client
