// Broker keys of Apache Kafka that Squall does not implement.
//
// Every key of Kafka 4.4 is either here or in config_keys.h. tests/kafka/properties_test.py fails if one is missing. The values
// of ignored keys may be secrets, so they are never stored, checked or printed.
#pragma once

#include <optional>
#include <span>
#include <string_view>

namespace squall::broker {

// Keys that are harmless to ignore, for a common reason.
struct IgnoredKeys {
  std::string_view reason;
  std::span<const std::string_view> names;
};

// A key that asks for a protection. Ignoring it would cost safety or security, so it stops the start.
struct RejectedKey {
  std::string_view name;
  std::string_view accepted_value;  // asks for nothing, as does an empty value; compared without case
  std::string_view consequence;
};

[[nodiscard]] std::span<const IgnoredKeys> ignored_broker_keys();
[[nodiscard]] std::span<const RejectedKey> rejected_broker_keys();

// Also knows per-listener keys (`listener.name.NAME.KEY`) and the keys of plug-ins.
[[nodiscard]] std::optional<std::string_view> reason_to_ignore(std::string_view name);
[[nodiscard]] const RejectedKey* find_rejected_key(std::string_view name);

}  // namespace squall::broker
