// The rows of the broker key table for TLS and SASL, and their per-listener forms.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/config/config_keys.h"

namespace squall::broker {

[[nodiscard]] std::span<const ConfigKey> tls_config_keys();

// Whether the key matters only to a node with a TLS or SASL listener. Other nodes start whatever its value is.
[[nodiscard]] bool is_listener_security_key(std::string_view name);

// "listener.name.internal." for the listener INTERNAL.
[[nodiscard]] std::string listener_prefix(std::string_view listener);

// Returns KEY of `listener.name.NAME.KEY` or `listener.name.NAME.MECHANISM.KEY`, if KEY is a kind that a listener may override.
[[nodiscard]] std::optional<std::string_view> key_after_listener_prefix(std::string_view name);

// Whether a new value of this TLS key takes effect while the node runs. Kafka requires the listener prefix for that.
[[nodiscard]] bool is_reloadable_tls_key(std::string_view name);

// Whether a node can be less protected without this key than with it. Takes a key without a listener prefix.
[[nodiscard]] bool is_protective_key(std::string_view key);
// The protective key, with its listener prefix, that the unknown key `name` is a near miss of.
[[nodiscard]] std::optional<std::string> intended_protective_key(std::string_view name);

}  // namespace squall::broker
