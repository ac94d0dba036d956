#include "broker/config/authorizer_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/config_text.h"
#include "core/base/quote.h"

namespace squall::broker {
namespace {

std::optional<std::string> why_authorizer_is_unusable(const BrokerConfig& config, std::string_view name) {
  if (!config.text("zookeeper.connect").value_or("").empty()) {
    return "ACLs are not supported in ZooKeeper mode, so every client would have full access; use KRaft mode, or remove the "
           "setting to accept that";
  }
  if (config.boolean("zookeeper.metadata.migration.enable")) {
    return "ACLs cannot be enforced during a migration from ZooKeeper; set the authorizer after the migration is finalized";
  }
  if (name != standard_authorizer) return fmt::format("'{}' is not supported; use {}", quote(name), standard_authorizer);
  return std::nullopt;
}

// Semicolons separate them, because the subject of a certificate contains commas.
std::expected<std::vector<std::string>, std::string> parse_super_users(std::string_view text) {
  std::vector<std::string> users;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(';'), text.size());
    const std::string_view user = config_text::trim(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (user.empty()) continue;
    if (!user.contains(':')) return std::unexpected(fmt::format("'{}' needs a type, as in User:admin", quote(user)));
    users.emplace_back(user);
  }
  return users;
}

std::expected<std::vector<std::string>, std::string> parse_early_listeners(const BrokerConfig& config) {
  std::vector<std::string> known{config.controller_listener_name};
  for (const ListenerConfig& listener : config.controller_listeners) known.push_back(listener.name);
  const auto text = config.text("early.start.listeners");
  const bool is_resolved = !config.listeners.empty() || !config.controller_listeners.empty();  // false after another error
  if (!text || !is_resolved) return known;
  for (const ListenerConfig& listener : config.listeners) known.push_back(listener.name);
  std::vector<std::string> names = config_text::parse_list(*text);
  for (std::string& name : names) {
    for (char& c : name) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    if (std::ranges::count(known, name) == 0) {
      return std::unexpected(fmt::format("'{}' is in neither listeners nor controller.listener.names", quote(name)));
    }
  }
  return names;
}

}  // namespace

std::expected<AuthorizerSettings, AuthorizerSettingError> authorizer_settings(const BrokerConfig& config) {
  using Error = AuthorizerSettingError;
  const std::string name{config_text::trim(config.text("authorizer.class.name").value_or(""))};
  if (name.empty()) return AuthorizerSettings{};
  if (auto why = why_authorizer_is_unusable(config, name))
    return std::unexpected(Error{"authorizer.class.name", std::move(*why)});
  auto users = parse_super_users(config.text("super.users").value_or(""));
  if (!users) return std::unexpected(Error{"super.users", std::move(users.error())});
  auto early = parse_early_listeners(config);
  if (!early) return std::unexpected(Error{"early.start.listeners", std::move(early.error())});
  return AuthorizerSettings{.enabled = true,
                            .super_users = std::move(*users),
                            .allow_if_no_acl = config.boolean("allow.everyone.if.no.acl.found"),
                            .early_listeners = std::move(*early)};
}

}  // namespace squall::broker
