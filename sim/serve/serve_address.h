// The address that `squall serve` listens on, and the host that clients use to reach it. Neither affects the simulation.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace squall::scenarios {

struct ServeAddress {
  std::string listen = "127.0.0.1";
  std::uint32_t listen_ip = 0x7f000001;  // in host byte order
  std::string advertised = "127.0.0.1";  // in lower case

  // Takes the values of --listen and --advertise; the latter may be empty. No name is resolved.
  [[nodiscard]] static std::expected<ServeAddress, std::string> parse(const std::string& listen, const std::string& advertise);
  // Empty unless the ports are open to the network, or the advertised host is unlikely to reach them.
  [[nodiscard]] std::string warning() const;
};

// Whether the text is a host name or an IPv4 address. Underscores are allowed, because container names have them.
[[nodiscard]] bool is_host_or_ipv4(std::string_view text);

}  // namespace squall::scenarios
