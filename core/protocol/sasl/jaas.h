// Java's login configuration (JAAS): the value of `sasl.jaas.config`, and JAAS files.
//
// The text holds passwords, so an error gives a line number and quotes at most the name of a property.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/protocol/sasl/mechanism.h"

namespace squall::protocol::sasl {

struct LoginModule {
  std::string class_name;
  std::map<std::string, std::string, std::less<>> options;

  [[nodiscard]] std::optional<std::string> option(std::string_view name) const;
};

using JaasSections = std::map<std::string, std::vector<LoginModule>, std::less<>>;

using SystemProperties = std::function<std::optional<std::string>(std::string_view name)>;

// Replaces `${NAME}` and `${/}` as the JDK does: in one pass, keeping `${{...}}` and an unclosed `${`. Fails on an unset name.
[[nodiscard]] std::expected<std::string, std::string> expand_system_properties(std::string_view text,
                                                                               const SystemProperties& properties);

// `CLASS FLAG NAME=VALUE ...;` exactly once. Kafka expands no system properties here.
[[nodiscard]] std::expected<LoginModule, std::string> parse_jaas_config(std::string_view text);
// `SECTION { MODULE... };` any number of times. Option values are expanded, unless `properties` is null.
[[nodiscard]] std::expected<JaasSections, std::string> parse_jaas_file(std::string_view text,
                                                                       const SystemProperties& properties = nullptr);
// Text that parses to `module` without expansion.
[[nodiscard]] std::string jaas_text(const LoginModule& module);

// The class name of Kafka's login module for a mechanism.
[[nodiscard]] std::string_view login_module_of(Mechanism mechanism);

}  // namespace squall::protocol::sasl
