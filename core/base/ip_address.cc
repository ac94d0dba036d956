#include "core/base/ip_address.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <utility>

namespace squall {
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

std::optional<std::string> ip_address_text(ByteView bytes) {
  if (bytes.size() == 4) return fmt::format("{}.{}.{}.{}", bytes[0], bytes[1], bytes[2], bytes[3]);
  if (bytes.size() != 16) return std::nullopt;
  std::string text;
  for (std::size_t i = 0; i < bytes.size(); i += 2)
    text += fmt::format("{}{:x}", i == 0 ? "" : ":", (bytes[i] * 256) + bytes[i + 1]);
  return text;
}

std::optional<IpNetwork> IpNetwork::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  auto address = ip_address_bytes(text.substr(0, slash));
  if (!address) return std::nullopt;
  const std::size_t address_bits = address->size() * 8;
  IpNetwork network{.address = std::move(*address), .prefix_bits = address_bits};
  if (slash != std::string_view::npos) {
    const std::string_view bits = text.substr(slash + 1);
    const auto [end, error] = std::from_chars(bits.data(), bits.data() + bits.size(), network.prefix_bits);
    if (error != std::errc{} || end != bits.data() + bits.size() || network.prefix_bits > address_bits) return std::nullopt;
  }
  constexpr std::array<std::uint8_t, 12> mapped{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
  if (network.prefix_bits >= mapped.size() * 8 && std::equal(mapped.begin(), mapped.end(), network.address.begin())) {
    network.address.erase(network.address.begin(), network.address.begin() + mapped.size());
    network.prefix_bits -= mapped.size() * 8;
  }
  return network;
}

bool IpNetwork::contains(const IpNetwork& other) const {
  if (other.address.size() != address.size() || other.prefix_bits < prefix_bits) return false;
  const std::size_t whole = prefix_bits / 8;
  const std::size_t rest = prefix_bits % 8;
  if (!std::ranges::equal(ByteView{address}.first(whole), ByteView{other.address}.first(whole))) return false;
  return rest == 0 || (address[whole] >> (8 - rest)) == (other.address[whole] >> (8 - rest));
}

}  // namespace squall
