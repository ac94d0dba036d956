#include "sim/serve/serve_address.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <optional>

#include "core/base/json.h"
#include "sim/scenario/language/typed_text.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t host_name_bytes_max = 253;

std::optional<std::uint32_t> parse_serve_ip(const std::string& text) {
  in_addr address{};
  if (inet_pton(AF_INET, text.c_str(), &address) != 1) return std::nullopt;
  return ntohl(address.s_addr);
}

bool is_loopback_host(const std::string& host) {
  return host == "localhost" || parse_serve_ip(host).value_or(0) >> 24U == IN_LOOPBACKNET;
}

}  // namespace

bool is_host_or_ipv4(std::string_view text) {
  const std::string host = ascii_lower(text);
  if (host.empty() || host.size() > host_name_bytes_max) return false;
  if (host.contains('.') && host.find_first_not_of("0123456789.") == std::string::npos) return parse_serve_ip(host).has_value();
  return host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") == std::string::npos && !host.starts_with('.') &&
         !host.starts_with('-') && !host.ends_with('.') && !host.contains("..");
}

std::expected<ServeAddress, std::string> ServeAddress::parse(const std::string& listen, const std::string& advertise) {
  ServeAddress address;
  if (listen != "localhost") address.listen = listen;
  const std::optional<std::uint32_t> ip = parse_serve_ip(address.listen);
  if (!ip) {
    return std::unexpected(
        fmt::format("--listen: {} is not an IPv4 address; use 0.0.0.0 for all interfaces, --port for a port "
                    "and --advertise for a name",
                    Json{listen}.dump()));
  }
  address.listen_ip = *ip;
  if (*ip != INADDR_ANY) address.advertised = address.listen;
  if (advertise.empty()) return address;
  if (!is_host_or_ipv4(advertise) || advertise == "0.0.0.0") {
    return std::unexpected(
        fmt::format("--advertise: clients cannot connect to {}; give one host name or IPv4 address, without a scheme or port",
                    Json{advertise}.dump()));
  }
  address.advertised = ascii_lower(advertise);
  return address;
}

std::string ServeAddress::warning() const {
  if (!is_loopback_host(listen)) {
    return fmt::format(
        "listening on {}: the control API has no authentication, so anyone who reaches it can inject faults and stop the "
        "cluster; use a private network",
        listen);
  }
  if (is_loopback_host(advertised)) return {};
  return fmt::format("clients are sent to {}, but squall listens only on {}; for other hosts, add --listen 0.0.0.0", advertised,
                     listen);
}

}  // namespace squall::scenarios
