// The system calls that create, connect and configure sockets. The machine has IPv4 only.
#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "sim/programs/virtual/call_table.h"
#include "sim/programs/virtual/udp.h"

namespace squall::supervisor {
namespace {

using TcpState = TcpSocket::State;

// Writes a result whose size the program passes by pointer.
template <class Value>
void put_sized(const Tracee& tracee, Word address, Word size_address, const Value& value) {
  if (address == 0) return;
  tracee.write(address, &value, std::min<std::size_t>(sizeof value, tracee.get<socklen_t>(size_address)));
  tracee.put(size_address, socklen_t{sizeof value});
}

void put_address(const Call& call, Address address) {
  put_sized(call.tracee, call[1], call[2], sockaddr_in{AF_INET, htons(address.port), {htonl(address.ip)}, {}});
}

CallState create_socket(Call& call) {
  const int type = call.integer(1) & ~(SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (call.integer(0) == AF_UNIX || call.integer(0) == AF_NETLINK) return CallState::resumes;
  if (call.integer(0) != AF_INET) return call.returns(-EAFNOSUPPORT);
  if (type == SOCK_DGRAM) return CallState::resumes;
  if (type != SOCK_STREAM || (call.integer(2) != 0 && call.integer(2) != IPPROTO_TCP)) return call.returns(-EPROTONOSUPPORT);
  const std::int64_t number = call.tracee.call(SYS_socket, {AF_UNIX, call[1], 0});
  if (const auto made = call.machine.descriptor(call.process, static_cast<int>(number))) call.machine.tcp.create(*made);
  return call.returns(number);
}

CallState bind_socket(Call& call) {
  const DescriptorPointer socket = call.descriptor(0);
  if (socket == nullptr) return CallState::resumes;
  const std::optional<Address> address = read_address(call.tracee, call[1]);
  if (socket->tcp != nullptr) {
    const int result = address ? call.machine.tcp.bind(*socket->tcp, *address) : -EAFNOSUPPORT;
    const bool shares_port = result == -EADDRINUSE && socket->tcp->options[{SOL_SOCKET, SO_REUSEPORT}] != 0;
    return shares_port ? call.unsupported("SO_REUSEPORT for a second listener") : call.returns(result);
  }
  if (call.tracee.get<sa_family_t>(call[1]) != AF_NETLINK) call.machine.depends_on_others = true;
  if (socket->kind != Descriptor::Kind::udp || !address || address->port != 0) return CallState::resumes;
  assign_udp_port(call.machine.shared, *socket, address->ip);
  return call.returns(0);
}

CallState listen_on_socket(Call& call) {
  const DescriptorPointer socket = call.descriptor(0);
  if (socket == nullptr) return CallState::resumes;
  if (socket->tcp != nullptr) return call.returns(call.machine.tcp.listen(*socket));
  return call.returns(call.tracee.call(SYS_listen, {call[0], SOMAXCONN}));  // connect blocks if the backlog is full
}

CallState accept_connection(Call& call) {
  if (call.lost_descriptor()) return call.returns(-EBADF);
  const DescriptorPointer listener = call.descriptor(0);
  if (listener == nullptr) return CallState::resumes;
  if (listener->tcp != nullptr && listener->tcp->state != TcpState::listening) return call.returns(-EINVAL);
  if (!is_ready(*listener, POLLIN))
    return is_blocking(*listener) ? call.wait_for(listener, POLLIN, -EAGAIN) : call.returns(-EAGAIN);
  if (listener->tcp == nullptr) return CallState::resumes;
  if (listener->tcp->backlog.empty()) return call.returns(-EINVAL);  // after shutdown
  const std::int64_t number =
      call.tracee.call(SYS_socket, {AF_UNIX, SOCK_STREAM | (call.number == SYS_accept4 ? call[3] : 0), 0});
  if (const auto made = call.machine.descriptor(call.process, static_cast<int>(number))) {
    call.machine.tcp.take_connection(*listener, *made);
    put_address(call, made->tcp->peer);
  }
  return call.returns(number);
}

// A socket that the host has at the same path belongs to a service outside the run.
CallState connect_by_path(Call& call) {
  std::array<char, sizeof(sockaddr_un) + 1> address{};
  call.tracee.read(call[1], address.data(), std::min(sizeof(sockaddr_un), call[2] & UINT32_MAX));
  const std::string path = &address[offsetof(sockaddr_un, sun_path)];
  struct stat status{};
  const bool is_outside = path.starts_with('/') && stat(path.c_str(), &status) == 0 && S_ISSOCK(status.st_mode) &&
                          duration_of(status.st_ctim) < call.machine.shared.real_start;
  const bool is_hidden = call.machine.shared.namespaces->is_private(path.starts_with("/var/run/") ? path.substr(4) : path);
  const std::int64_t result = is_outside && !is_hidden ? -ECONNREFUSED : call.tracee.run_call();
  if (result == 0) call.machine.descriptors_changed = call.machine.depends_on_others = true;
  // The C library tries these by itself, and does without them.
  const bool is_optional =
      path.contains("/nscd/") || path.contains("/systemd/") || path.contains("/sss/") || path == "/dev/log";
  if (result != 0 && is_outside && !is_optional) {
    call.machine.report({Problem::Kind::outside_connection,
                         fmt::format("it tried to connect to {}, which is outside the run", path),
                         "run that service as another [[application]], or use --time real"});
  }
  return call.returns(result);
}

// A failed TCP socket can connect again, but a Unix socket cannot, so the descriptor gets a new one.
DescriptorPointer renew_socket(Call& call, const Descriptor& failed) {
  Tracee& tracee = call.tracee;
  const Word flags = (tracee.call(SYS_fcntl, {call[0], F_GETFD}) & FD_CLOEXEC) != 0 ? O_CLOEXEC : 0;
  const std::int64_t number =
      tracee.call(SYS_socket, {AF_UNIX, SOCK_STREAM | (is_blocking(failed) ? 0 : Word{SOCK_NONBLOCK}), 0});
  if (number < 0) return nullptr;
  call.machine.forget_descriptors(call.process, call.integer(0), call.integer(0));
  tracee.call(SYS_dup3, {static_cast<Word>(number), call[0], flags});
  tracee.call(SYS_close, {static_cast<Word>(number)});
  DescriptorPointer renewed = call.descriptor(0);
  if (renewed != nullptr) call.machine.tcp.create(*renewed);
  return renewed;
}

CallState connect_tcp(Call& call, DescriptorPointer socket) {
  if (socket->tcp->state == TcpState::failed) {
    if (socket->tcp->error != 0) return call.returns(-std::exchange(socket->tcp->error, 0));
    socket = renew_socket(call, *socket);
    if (socket == nullptr) return call.returns(-ENOBUFS);
  }
  TcpSocket& tcp = *socket->tcp;
  const bool is_new = tcp.state == TcpState::fresh;
  if (is_new) {
    const std::optional<Address> address = read_address(call.tracee, call[1]);
    if (const int error = address ? call.machine.tcp.connect(*socket, *address) : -EAFNOSUPPORT) return call.returns(error);
    tcp.owes_connect_result = true;
  }
  if (tcp.state != TcpState::connecting) return call.returns(std::exchange(tcp.owes_connect_result, false) ? 0 : -EISCONN);
  return is_blocking(*socket) ? call.wait_for(socket, POLLOUT, -EINPROGRESS) : call.returns(is_new ? -EINPROGRESS : -EALREADY);
}

CallState connect_socket(Call& call) {
  const DescriptorPointer socket = call.descriptor(0);
  if (socket == nullptr || call.lost_descriptor()) return call.returns(-EBADF);
  if (socket->tcp != nullptr) return connect_tcp(call, socket);

  if (socket->kind != Descriptor::Kind::udp) return connect_by_path(call);
  assign_udp_port(call.machine.shared, *socket);
  return CallState::resumes;
}

CallState shut_down_socket(Call& call) {
  const DescriptorPointer socket = call.descriptor(0);
  const TcpSocket* const tcp = socket == nullptr ? nullptr : socket->tcp.get();
  if (tcp != nullptr && (tcp->state == TcpState::fresh || tcp->state == TcpState::failed)) return call.returns(-ENOTCONN);
  call.machine.note_close();
  return CallState::resumes;
}

CallState get_socket_address(Call& call) {
  const DescriptorPointer socket = call.descriptor(0);
  if (socket == nullptr || socket->tcp == nullptr) return CallState::resumes;
  const bool of_peer = call.number == SYS_getpeername;
  if (of_peer && socket->tcp->state != TcpState::connected) return call.returns(-ENOTCONN);
  put_address(call, of_peer ? socket->tcp->peer : socket->tcp->local);
  return call.returns(0);
}

CallState use_socket_option(Call& call) {
  const DescriptorPointer socket = call.descriptor(0);
  if (socket == nullptr || socket->tcp == nullptr) return CallState::resumes;
  TcpSocket& tcp = *socket->tcp;
  const std::pair option{call.integer(1), call.integer(2)};
  const auto is = [&option](int name) { return option == std::pair{SOL_SOCKET, name}; };
  if (is(SO_RCVTIMEO) || is(SO_SNDTIMEO) || is(SO_LINGER) || is(SO_TYPE)) return CallState::resumes;
  if (call.number == SYS_setsockopt) {
    tcp.options[option] = call.tracee.get<int>(call[3]);
    return call.returns(0);
  }
  if (option == std::pair<int, int>{IPPROTO_TCP, TCP_INFO}) return call.returns(-ENOPROTOOPT);
  int value = tcp.options[option];
  if (is(SO_ERROR)) value = std::exchange(tcp.error, 0);
  if (is(SO_DOMAIN)) value = AF_INET;
  if (is(SO_PROTOCOL)) value = IPPROTO_TCP;
  if (is(SO_ACCEPTCONN)) value = tcp.state == TcpState::listening ? 1 : 0;
  if ((is(SO_SNDBUF) || is(SO_RCVBUF)) && value == 0) value = 2 * socket_buffer_bytes;
  put_sized(call.tracee, call[3], call[4], value);
  return call.returns(0);
}

}  // namespace

std::vector<HandledCalls> socket_calls() {
  return {{create_socket, {SYS_socket}},
          {bind_socket, {SYS_bind}},
          {listen_on_socket, {SYS_listen}},
          {accept_connection, {SYS_accept, SYS_accept4}},
          {connect_socket, {SYS_connect}},
          {shut_down_socket, {SYS_shutdown}},
          {get_socket_address, {SYS_getsockname, SYS_getpeername}},
          {use_socket_option, {SYS_getsockopt, SYS_setsockopt}}};
}

}  // namespace squall::supervisor
