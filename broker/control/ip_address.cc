#include "broker/control/ip_address.h"

#include <charconv>
#include <cstdint>

namespace squall::broker {
namespace {

// Appends the numbers of `text`: decimal bytes between dots, or hexadecimal 16-bit groups between colons.
bool append_address_parts(std::string_view text, char separator, ByteBuffer& bytes) {
  const bool wide = separator == ':';
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find(separator));
    if (wide && part.size() == text.size() && part.contains('.')) return append_address_parts(part, '.', bytes);
    std::uint16_t value = 0;
    const auto [end, error] = std::from_chars(part.data(), part.data() + part.size(), value, wide ? 16 : 10);
    if (error != std::errc{} || end != part.data() + part.size() || (!wide && value > 255)) return false;
    if (wide) bytes.push_back(static_cast<std::uint8_t>(value >> 8));
    bytes.push_back(static_cast<std::uint8_t>(value));
    if (part.size() == text.size()) break;
    text.remove_prefix(part.size() + 1);
    if (text.empty()) return false;
  }
  return true;
}

}  // namespace

std::optional<ByteBuffer> ip_address_bytes(std::string_view text) {
  constexpr std::size_t ipv4_bytes = 4;
  constexpr std::size_t ipv6_bytes = 16;
  ByteBuffer head;
  if (!text.contains(':')) {
    if (!append_address_parts(text, '.', head) || head.size() != ipv4_bytes) return std::nullopt;
    return head;
  }
  text = text.substr(0, text.find('%'));
  const std::size_t gap = text.find("::");
  if (!append_address_parts(text.substr(0, gap), ':', head)) return std::nullopt;
  if (gap != std::string_view::npos) {
    ByteBuffer tail;
    if (!append_address_parts(text.substr(gap + 2), ':', tail) || head.size() + tail.size() >= ipv6_bytes) return std::nullopt;
    head.insert(head.end(), ipv6_bytes - tail.size() - head.size(), 0);
    head.insert(head.end(), tail.begin(), tail.end());
  }
  if (head.size() != ipv6_bytes) return std::nullopt;
  return head;
}

}  // namespace squall::broker
