#include "core/protocol/sasl/exchange.h"

#include <utility>

#include "core/base/text.h"

namespace squall::protocol::sasl {

ServerStep failed_step(std::string_view reason, std::string message) {
  return {.outcome = ServerStep::Outcome::failure, .reason = reason, .message = std::move(message)};
}

std::vector<std::string_view> split_fields(std::string_view text, char separator, std::size_t parts_max) {
  std::vector<std::string_view> parts;
  for (std::size_t at = text.find(separator); at != std::string_view::npos && parts.size() + 1 < parts_max;
       at = text.find(separator)) {
    parts.push_back(text.substr(0, at));
    text.remove_prefix(at + 1);
  }
  parts.push_back(text);
  return parts;
}

std::string encode_sasl_name(std::string_view name) {
  std::string text;
  for (const char letter : name) {
    if (letter == ',') {
      text += "=2C";
    } else if (letter == '=') {
      text += "=3D";
    } else {
      text += letter;
    }
  }
  return text;
}

std::optional<std::string> decode_sasl_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    if (text.starts_with("=2C") || text.starts_with("=3D")) {
      name += text[1] == '2' ? ',' : '=';
      text.remove_prefix(3);
      continue;
    }
    if (text.front() == '=' || text.front() == ',' || text.front() == '\0') return std::nullopt;
    name += text.front();
    text.remove_prefix(1);
  }
  if (name.empty() || valid_utf8(name) != name) return std::nullopt;
  return name;
}

std::optional<Gs2Message> parse_gs2_header(std::string_view message) {
  const auto fields = split_fields(message, ',', 3);
  if (fields.size() != 3 || fields[0] != "n") return std::nullopt;
  Gs2Message parsed{.header = message.substr(0, message.size() - fields[2].size()), .authorization_id = {}, .rest = fields[2]};
  if (fields[1].empty()) return parsed;
  auto name = fields[1].starts_with("a=") ? decode_sasl_name(fields[1].substr(2)) : std::nullopt;
  if (!name) return std::nullopt;
  parsed.authorization_id = *std::move(name);
  return parsed;
}

bool is_attribute(std::string_view field) {
  const std::size_t end = field.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");
  return end != 0 && end != std::string_view::npos && field[end] == '=' && end + 1 < field.size();
}

}  // namespace squall::protocol::sasl
