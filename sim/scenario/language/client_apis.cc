#include "sim/scenario/language/client_apis.h"

#include <algorithm>
#include <vector>

#include "core/protocol/api.h"
#include "core/protocol/error_code.h"

namespace squall::scenarios {

const ClientApi& client_api_of(std::int16_t api_key) {
  static const std::vector<ClientApi> by_key = [] {
    std::vector<ClientApi> rows(UINT8_MAX + 1, ClientApi{{}, protocol::ErrorCode::request_timed_out});
    for (const ClientApi& api : client_apis) rows.at(static_cast<std::size_t>(api_key_named(api.name).value_or(-1))) = api;
    return rows;
  }();
  return by_key[std::min<std::size_t>(static_cast<std::uint16_t>(api_key), UINT8_MAX)];
}

std::optional<std::int16_t> api_key_named(std::string_view name) {
  for (const protocol::ApiInfo& api : protocol::all_apis()) {
    if (api.name == name) return static_cast<std::int16_t>(api.key);
  }
  return std::nullopt;
}

std::span<const std::string_view> injectable_error_names() {
  static const std::vector<std::string_view> names = [] {
    std::vector<std::string_view> list{retriable_error_word};
    for (std::int16_t wire = -1; wire <= protocol::error_code_max; ++wire) {
      const protocol::ErrorCode code = protocol::error_from_wire(wire);
      // Producers take DUPLICATE_SEQUENCE_NUMBER as an acknowledgement.
      if (code != protocol::ErrorCode::none && code != protocol::ErrorCode::duplicate_sequence_number) {
        list.push_back(protocol::to_string(code));
      }
    }
    return list;
  }();
  return names;
}

std::optional<std::int16_t> error_code_named(std::string_view name) {
  for (std::int16_t wire = -1; wire <= protocol::error_code_max; ++wire) {
    if (protocol::to_string(protocol::error_from_wire(wire)) == name) return wire;
  }
  return std::nullopt;
}

bool matches_wildcards(std::string_view pattern, std::string_view text) {
  std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return pattern == text;
  if (!text.starts_with(pattern.substr(0, star))) return false;
  text.remove_prefix(star);
  pattern.remove_prefix(star + 1);
  while ((star = pattern.find('*')) != std::string_view::npos) {
    const std::size_t found = text.find(pattern.substr(0, star));
    if (found == std::string_view::npos) return false;
    text.remove_prefix(found + star);
    pattern.remove_prefix(star + 1);
  }
  return text.ends_with(pattern);
}

}  // namespace squall::scenarios
