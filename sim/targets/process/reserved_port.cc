#include "sim/targets/process/reserved_port.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <bit>
#include <cerrno>
#include <system_error>
#include <utility>

namespace squall::scenarios {
namespace {

// The error is an errno value.
std::expected<ReservedPort, int> bind_loopback_port(std::uint16_t port) {
  runtime::UniqueFd socket{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  auto address = std::bit_cast<sockaddr>(
      sockaddr_in{.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}});
  socklen_t length = sizeof address;
  const int on = 1;
  if (!socket || setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      bind(socket.get(), &address, length) != 0 || getsockname(socket.get(), &address, &length) != 0) {
    return std::unexpected(errno);
  }
  return ReservedPort{.socket = std::move(socket), .number = ntohs(std::bit_cast<sockaddr_in>(address).sin_port)};
}

}  // namespace

std::expected<ReservedPort, std::string> reserve_loopback_port() {
  auto port = bind_loopback_port(0);
  if (!port) return std::unexpected("cannot reserve a port on 127.0.0.1: " + std::generic_category().message(port.error()));
  return std::move(*port);
}

bool is_loopback_port_taken(std::uint16_t port) {
  const auto bound = bind_loopback_port(port);
  return !bound && bound.error() == EADDRINUSE;
}

}  // namespace squall::scenarios
