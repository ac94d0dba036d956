// The `sasl.*` keys and the JAAS file of a node, checked and resolved. They hold passwords: never print them.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "broker/config/config.h"
#include "broker/config/config_keys.h"
#include "core/client/sasl_login.h"
#include "core/protocol/sasl/plain.h"

namespace squall::broker {

// Kafka's OAuthBearerValidatorCallbackHandler.
struct SignedTokenRules {
  client::UrlSource keys;
  Duration refresh_interval{};
  Duration retry_backoff{};
  Duration retry_backoff_max{};
  std::vector<std::string> audiences{};  // empty: any
  std::optional<std::string> issuer{};   // unset: any
  Duration clock_skew{};
  std::string user_claim = "sub";
  std::string scope_claim = "scope";
};

// Kafka's default for OAUTHBEARER, which lets anyone log in as any user.
struct UnsignedTokenRules {
  Duration clock_skew{};
  std::string user_claim = "sub";
  std::string scope_claim = "scope";
  std::vector<std::string> required_scopes{};
};

struct MechanismSettings {
  protocol::sasl::Mechanism mechanism = protocol::sasl::Mechanism::plain;
  Duration session_max{};  // zero: no limit
  // Nothing for SCRAM, whose credentials are in the metadata.
  std::variant<std::monostate, protocol::sasl::Passwords, SignedTokenRules, UnsignedTokenRules> check{};
};

struct ListenerSasl {
  std::string name;
  std::vector<MechanismSettings> mechanisms{};
  std::size_t frame_bytes_max = 0;  // before authentication
};

struct SaslSettings {
  std::vector<ListenerSasl> listeners;
  // This node's own logins, where the listener that it connects to uses SASL.
  std::optional<client::SaslLogin> to_brokers;
  std::optional<client::SaslLogin> to_controllers;
  Duration failure_delay{};
  Duration authentication_timeout{};
  std::vector<client::PropertyProblem> warnings;
};

[[nodiscard]] std::span<const ConfigKey> sasl_config_keys();

// The listeners of `config` must be resolved. `source` supplies the JAAS file and KAFKA_OPTS.
[[nodiscard]] std::expected<SaslSettings, client::PropertyProblem> read_sasl_settings(const BrokerConfig& config,
                                                                                      const ConfigSource& source);

// The listener on which this node connects to brokers. Empty on a controller, unless it migrates from ZooKeeper mode.
[[nodiscard]] std::string listener_to_brokers(const BrokerConfig& config);

// Whether other voters log in to this node with SCRAM, and so need credentials before any metadata is committed.
[[nodiscard]] bool controllers_use_scram(const BrokerConfig& config);

}  // namespace squall::broker
