#include "core/runtime/security_protocol.h"

#include <algorithm>
#include <array>

namespace squall::runtime {
namespace {

constexpr auto security_protocol_names = std::to_array<std::string_view>({"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"});

}  // namespace

std::string_view to_string(SecurityProtocol protocol) { return security_protocol_names.at(static_cast<std::size_t>(protocol)); }

std::optional<SecurityProtocol> security_protocol_named(std::string_view name) {
  const auto upper = [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; };
  for (std::size_t id = 0; id < security_protocol_names.size(); ++id) {
    if (std::ranges::equal(name, security_protocol_names.at(id), {}, upper)) return static_cast<SecurityProtocol>(id);
  }
  return std::nullopt;
}

}  // namespace squall::runtime
