// Dynamic settings of Apache Kafka that Squall validates, stores and describes, but does not act on.
//
// A key belongs here only if ignoring it costs neither safety nor security. Kafka may read the stored value later, so a value
// that Kafka would reject must not be stored.
#pragma once

#include "broker/config/config_keys.h"

namespace squall::broker {

// These are ignored keys in server.properties, so they have no default, and are described only where they are set.
[[nodiscard]] std::span<const ConfigKey> passive_broker_keys();
// Also knows the per-listener forms.
[[nodiscard]] const ConfigKey* find_passive_broker_key(std::string_view name);

// The settings of a client metrics subscription (KIP-714).
[[nodiscard]] std::span<const ConfigKey> client_metrics_keys();
[[nodiscard]] const ConfigKey* find_client_metrics_key(std::string_view name);

// `check_value`, and Kafka's further rules for a broker, group or subscription key without effect.
[[nodiscard]] std::optional<std::string> check_passive_value(const ConfigKey& key, std::string_view text);

}  // namespace squall::broker
