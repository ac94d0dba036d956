// Java's login configuration (JAAS): the value of `sasl.jaas.config`, and JAAS files.
//
// The text holds passwords, so an error gives a line number and never quotes it.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/sasl/mechanism.h"

namespace squall::protocol::sasl {

struct LoginModule {
  std::string class_name;
  std::map<std::string, std::string, std::less<>> options;

  [[nodiscard]] std::optional<std::string> option(std::string_view name) const;
};

using JaasSections = std::map<std::string, std::vector<LoginModule>, std::less<>>;

// `CLASS FLAG NAME=VALUE ...;` exactly once.
[[nodiscard]] std::expected<LoginModule, std::string> parse_jaas_config(std::string_view text);
// `SECTION { MODULE... };` any number of times.
[[nodiscard]] std::expected<JaasSections, std::string> parse_jaas_file(std::string_view text);

// The class name of Kafka's login module for a mechanism.
[[nodiscard]] std::string_view login_module_of(Mechanism mechanism);

}  // namespace squall::protocol::sasl
