// The binary form of IP addresses and networks, for Envelope requests and ACLs.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"

namespace squall {

// 4 bytes for "10.0.0.1", 16 for "fe80::1" (a zone such as "%eth0" is dropped). Nothing for any other text.
[[nodiscard]] std::optional<ByteBuffer> ip_address_bytes(std::string_view text);

// The text of 4 or 16 bytes, with all eight groups of an IPv6 address as Java prints them. Nothing for another size.
[[nodiscard]] std::optional<std::string> ip_address_text(ByteView bytes);

// The addresses that share their first `prefix_bits` with `address`.
struct IpNetwork {
  ByteBuffer address;
  std::size_t prefix_bits = 0;

  // "10.0.0.0/8" or "2001:db8::/32"; an address alone is a network of one. An IPv4-mapped address becomes IPv4.
  [[nodiscard]] static std::optional<IpNetwork> parse(std::string_view text);
  [[nodiscard]] bool contains(const IpNetwork& other) const;
};

}  // namespace squall
