#include "broker/storage/scram_option.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "core/base/config_text.h"
#include "core/protocol/sasl/crypto.h"
#include "raft/controller/scram_credentials.h"

namespace squall::broker {
namespace scram_option {
namespace {

using Fields = std::map<std::string_view, std::string_view>;

// A value in double quotes may contain commas.
std::expected<Fields, std::string> parse_fields(std::string_view text) {
  constexpr std::array<std::string_view, 5> known{"name", "password", "saltedpassword", "salt", "iterations"};
  Fields fields;
  while (!text.empty()) {
    const std::size_t equals = text.find('=');
    const std::string_view key = text.substr(0, equals);
    if (equals == std::string_view::npos || std::ranges::find(known, key) == known.end()) {
      return std::unexpected(fmt::format(
          "field {} is not name=, password=, saltedpassword=, salt= or iterations=; put a value with a comma in double quotes",
          fields.size() + 1));
    }
    text.remove_prefix(equals + 1);
    std::size_t end = text.find(',');
    if (text.starts_with('"')) {
      const std::size_t closing = text.find("\",", 1);
      if (closing != std::string_view::npos) end = closing + 1;
      if (closing == std::string_view::npos && text.ends_with('"')) end = text.size();
    }
    std::string_view value = text.substr(0, end);
    text.remove_prefix(std::min(value.size() + 1, text.size()));
    if (value.size() >= 2 && value.starts_with('"') && value.ends_with('"')) value = value.substr(1, value.size() - 2);
    if (value.empty()) return std::unexpected(fmt::format("{} is empty", key));
    if (!fields.emplace(key, value).second) return std::unexpected(fmt::format("{} is given twice", key));
  }
  return fields;
}

std::expected<protocol::sasl::ScramParameters, std::string> parameters_of(const Fields& fields, ByteView random_salt) {
  using protocol::sasl::scram_iterations_max;
  using protocol::sasl::scram_iterations_min;
  const auto iterations = fields.contains("iterations") ? config_text::parse_integer(fields.at("iterations"))
                                                        : std::optional<std::int64_t>{scram_iterations_min};
  if (!iterations || *iterations < scram_iterations_min || *iterations > scram_iterations_max) {
    return std::unexpected(fmt::format("iterations must be from {} to {}", scram_iterations_min, scram_iterations_max));
  }
  auto salt = fields.contains("salt") ? protocol::sasl::from_base64(fields.at("salt"))
                                      : std::optional{ByteBuffer{random_salt.begin(), random_salt.end()}};
  if (!salt) return std::unexpected("salt must be Base64");
  return protocol::sasl::ScramParameters{.salt = *std::move(salt), .iterations = static_cast<std::int32_t>(*iterations)};
}

}  // namespace
}  // namespace scram_option

std::expected<protocol::UserScramCredentialRecord, std::string> parse_scram_option(std::string_view text,
                                                                                   ByteView random_salt) {
  text = config_text::trim(text);
  const std::size_t open = text.find("=[");
  const auto mechanism = protocol::sasl::mechanism_named(text.substr(0, open));
  if (open == std::string_view::npos || !text.ends_with(']') || !mechanism || !is_scram(*mechanism)) {
    return std::unexpected("write it as SCRAM-SHA-256=[name=USER,password=SECRET], or with SCRAM-SHA-512");
  }
  const auto fields = scram_option::parse_fields(text.substr(open + 2, text.size() - open - 3));
  if (!fields) return std::unexpected(fields.error());
  constexpr std::size_t name_bytes_max = INT16_MAX;
  if (!fields->contains("name")) return std::unexpected("name is missing");
  if (fields->at("name").size() > name_bytes_max) return std::unexpected("name is too long");
  auto parameters = scram_option::parameters_of(*fields, random_salt);
  if (!parameters) return std::unexpected(parameters.error());
  std::optional<ByteBuffer> salted;
  if (fields->contains("password")) {
    salted = salted_password(*mechanism, fields->at("password"), *parameters);
  } else if (fields->contains("saltedpassword") && fields->contains("salt")) {
    salted = protocol::sasl::from_base64(fields->at("saltedpassword"));
  } else {
    return std::unexpected("give password, or both saltedpassword and salt");
  }
  if (!salted) return std::unexpected("saltedpassword must be Base64");
  return raft::scram_record(std::string{fields->at("name")}, *mechanism, *salted, *std::move(parameters));
}

}  // namespace squall::broker
