// The settings of the authorizer, which has the semantics of Kafka's StandardAuthorizer (KIP-801).
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"

namespace squall::broker {

inline constexpr std::string_view standard_authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

struct AuthorizerSettings {
  bool enabled = false;
  std::vector<std::string> super_users{};  // each with its type, as in "User:admin"
  bool allow_if_no_acl = false;
  std::vector<std::string> early_listeners{};  // serve super users before the ACLs are loaded
};

struct AuthorizerSettingError {
  std::string_view key;
  std::string message;
};

// Cannot fail for a configuration that parse_broker_config has returned. Without an authorizer the other keys are not read.
[[nodiscard]] std::expected<AuthorizerSettings, AuthorizerSettingError> authorizer_settings(const BrokerConfig& config);

}  // namespace squall::broker
