#include "sim/programs/real/loopback.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

namespace squall::supervisor {
namespace {

// The kernel answers at once, unless the listener's backlog is full.
constexpr int loopback_answer_ms = 10;

runtime::UniqueFd without_send_delay(runtime::UniqueFd socket) {
  const int on = 1;
  if (socket) setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return socket;
}

sockaddr_in loopback_socket_address(std::uint16_t port) {
  return {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
}

template <class SocketAddress>
runtime::UniqueFd connect_locally(int family, const SocketAddress& address) {
  runtime::UniqueFd socket{::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  if (connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 && errno != EINPROGRESS)
    return {};
  pollfd answer{socket.get(), POLLOUT, 0};
  if (poll(&answer, 1, loopback_answer_ms) > 0 && (answer.revents & POLLERR) != 0) return {};
  return without_send_delay(std::move(socket));
}

}  // namespace

std::expected<runtime::UniqueFd, int> bind_loopback(std::uint16_t& port, bool listens) {
  return bind_ipv4(INADDR_LOOPBACK, port, listens);
}

std::expected<runtime::UniqueFd, int> bind_ipv4(std::uint32_t ip, std::uint16_t& port, bool listens) {
  runtime::UniqueFd socket{::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  sockaddr_in address = loopback_socket_address(port);
  address.sin_addr.s_addr = htonl(ip);
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  const int on = 1;
  if (!socket || setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      bind(socket.get(), generic, size) != 0 || getsockname(socket.get(), generic, &size) != 0 ||
      (listens && listen(socket.get(), SOMAXCONN) != 0)) {
    return std::unexpected(errno);
  }
  port = ntohs(address.sin_port);
  return socket;
}

runtime::UniqueFd accept_loopback(int listener) {
  return without_send_delay(runtime::UniqueFd{accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)});
}

runtime::UniqueFd connect_loopback(std::uint16_t port) {
  if (runtime::UniqueFd socket = connect_locally(AF_INET, loopback_socket_address(port))) return socket;
  sockaddr_in6 address{};
  address.sin6_family = AF_INET6;
  address.sin6_port = htons(port);
  address.sin6_addr = in6addr_loopback;
  return connect_locally(AF_INET6, address);
}

}  // namespace squall::supervisor
