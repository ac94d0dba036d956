#include "broker/zookeeper/ensemble/tree/path.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace squall::zookeeper {
namespace {

// The next character, as UTF-16 has it: ZooKeeper looks at each half of a pair by itself, and refuses both. Nothing if the
// bytes are no UTF-8.
std::optional<std::uint32_t> take_character(std::string_view& rest) {
  const auto lead = static_cast<std::uint8_t>(rest.front());
  const std::size_t size = lead < 0x80 ? 1 : lead >= 0xC2 && lead < 0xE0 ? 2 : (lead & 0xF0) == 0xE0 ? 3 : 0;
  if (size == 0 || rest.size() < size) return std::nullopt;
  std::uint32_t code = size == 1 ? lead : size == 2 ? lead & 0x1FU : lead & 0x0FU;
  for (std::size_t i = 1; i < size; ++i) {
    const auto next = static_cast<std::uint8_t>(rest[i]);
    if ((next & 0xC0) != 0x80) return std::nullopt;
    code = code << 6 | (next & 0x3FU);
  }
  rest.remove_prefix(size);
  return code;
}

bool is_valid_character(std::uint32_t code) {
  return code > 0x1F && (code < 0x7F || code > 0x9F) && (code < 0xD800 || code > 0xF8FF) && code < 0xFFF0;
}

bool is_valid_name(std::string_view name) {
  if (name.empty() || name == "." || name == "..") return false;
  while (!name.empty()) {
    const auto code = take_character(name);
    if (!code || !is_valid_character(*code)) return false;
  }
  return true;
}

}  // namespace

bool is_valid_path(std::string_view path) {
  if (path == "/") return true;
  if (!path.starts_with('/')) return false;
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::size_t slash = path.find('/');
    if (!is_valid_name(path.substr(0, slash))) return false;
    path.remove_prefix(slash == std::string_view::npos ? path.size() : slash);
  }
  return true;
}

Place place_of(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return {.parent = path, .name = {}};
  return {.parent = path.substr(0, slash), .name = path.substr(slash + 1)};
}

std::string_view parent_of(std::string_view path) {
  const Place place = place_of(path);
  return place.parent.empty() ? std::string_view{"/"} : place.parent;
}

}  // namespace squall::zookeeper
