#include "sim/programs/virtual/datagrams.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <climits>

#include "sim/programs/gaps.h"
#include "sim/programs/virtual/interfaces.h"
#include "sim/programs/virtual/name_server.h"
#include "sim/programs/virtual/socket_options.h"
#include "sim/programs/virtual/transfer.h"

namespace squall::supervisor {
namespace {

constexpr std::size_t datagram_bytes_max = 65507;
// Linux charges about this much to the receive buffer for each datagram, besides its bytes.
constexpr std::size_t datagram_overhead = 768;

void report_outside(Machine& machine, std::string what) {
  machine.report({Problem::Kind::outside_connection, std::move(what),
                  "run that service as another [[application]], replace it with a [[stub]] or --http-stub http://HOST:PORT, or "
                  "use --time real"});
}

void report_look_up(Machine& machine, const std::string& name) {
  if (name.empty() || name.ends_with(".arpa") || name == "localhost" || name == machine.name.host_name ||
      machine.shared.options.host_names.contains(name)) {
    return;
  }
  report_outside(machine, fmt::format("it looked up the host {}, which is outside the run", name));
}

void queue_datagram(EmulatedSocket& socket, Address from, const ByteBuffer& bytes) {
  if (socket.datagram_memory > static_cast<std::size_t>(socket_buffer_size(socket, SO_RCVBUF))) return;
  socket.datagram_memory += bytes.size() + datagram_overhead;
  socket.datagrams.push_back({from, bytes});
  socket.make_readable();
}

// The machines that `to` may stand for, the nearest first. As with TCP, the loopback address also leads to other applications.
std::vector<Machine*> machines_at(Machine& sender, std::uint32_t to) {
  const auto group_of = [](std::uint32_t ip) { return (ip & ~0xFFU) | 1U; };
  std::vector<Machine*> found;
  for (Machine* const one : sender.shared.machines) {
    const std::uint32_t ip = one->name.ip;
    const bool is_sibling = ip != sender.name.ip && group_of(ip) == group_of(sender.name.ip);
    if (is_loopback(to) ? !is_sibling : ip == to || group_of(ip) == to || is_group_address(to))
      found.insert(ip == sender.name.ip ? found.begin() : found.end(), one);
  }
  return found;
}

// Returns whether a socket took it.
bool deliver_datagram(Machine& sender, const EmulatedSocket& socket, Address to, const ByteBuffer& bytes) {
  for (Machine* const one : machines_at(sender, to.ip)) {
    const bool is_remote = one->name.ip != sender.name.ip;
    Address from = sender.sockets.source_address(socket, to);
    EmulatedSocket* receiver = one->sockets.receiver(SOCK_DGRAM, to, from);
    if (receiver == nullptr && is_remote && !is_loopback(to.ip)) {  // it may be connected to the sender's whole application
      from.ip = (from.ip & ~0xFFU) | 1U;
      receiver = one->sockets.receiver(SOCK_DGRAM, to, from);
    }
    if (receiver == nullptr) continue;
    if (is_remote) touch_gap<"virtual-time-udp">();
    one->depends_on_others = one->depends_on_others || one != &sender;
    queue_datagram(*receiver, from, bytes);
    if (!is_group_address(to.ip)) return true;
  }
  return is_group_address(to.ip);
}

// Returns 0 or a negative errno value.
int send_udp(Machine& machine, EmulatedSocket& socket, Address to, const ByteBuffer& bytes) {
  constexpr std::uint16_t dns_port = 53;
  if (to.port == 0) return -EINVAL;
  if (to.ip == 0) to.ip = loopback_ip;
  if ((to.ip | network_mask) == UINT32_MAX && socket_option(socket, SOL_SOCKET, SO_BROADCAST) == 0) return -EACCES;
  if (machine.sockets.bind_implicitly(socket) != 0) return -EAGAIN;
  if (const auto response =
          to.port == dns_port && is_loopback(to.ip) ? dns_response(machine.shared.options, bytes) : std::nullopt) {
    queue_datagram(socket, to, *response);
    return 0;
  }
  if (deliver_datagram(machine, socket, to, bytes)) return 0;
  if (to.port == dns_port) report_look_up(machine, queried_name(bytes));
  if (!is_loopback(to.ip) && (to.ip & network_mask) != (machine.name.ip & network_mask)) {
    if (to.port != dns_port)
      report_outside(machine, fmt::format("it sent a UDP datagram to {}, which it cannot reach", to.to_string()));
    return -ENETUNREACH;
  }
  if ((socket.has_peer() && socket.peer == to) || socket_option(socket, IPPROTO_IP, IP_RECVERR) != 0) {
    socket.error = ECONNREFUSED;
    socket.make_readable();
  }
  return 0;
}

std::int64_t send_one_datagram(Call& call, EmulatedSocket& socket, const Transfer& transfer) {
  if (transfer.size > datagram_bytes_max) return -EMSGSIZE;
  ByteBuffer bytes(transfer.size);
  if (!transfer.gather(call.tracee, bytes)) return -EFAULT;
  if (socket.family == AF_NETLINK) {
    for (const ByteBuffer& response : netlink_responses(call.machine.name, socket.local.ip, bytes))
      queue_datagram(socket, {.ip = 0}, response);
    return std::ssize(bytes);
  }
  if (transfer.name == 0 && !socket.has_peer()) return -EDESTADDRREQ;
  if (socket.error != 0) return -socket.take_error();
  if (socket.has_sent_end) return -EPIPE;
  if (transfer.has_control_data || (transfer_flags(call) & MSG_MORE) != 0) touch_gap<"virtual-time-socket-option">();
  const auto to = transfer.name == 0 ? socket.peer : socket.read_address(call.tracee, transfer.name, transfer.name_size);
  const int result = to ? send_udp(call.machine, socket, *to, bytes) : -to.error();
  return result == 0 ? std::ssize(bytes) : result;
}

std::int64_t receive_one_datagram(Call& call, EmulatedSocket& socket, const Transfer& transfer) {
  if (socket.error != 0) return -socket.take_error();
  if (socket.datagrams.empty()) return -EAGAIN;
  const Datagram& first = socket.datagrams.front();
  const std::size_t size = first.bytes.size();
  const int flags = transfer_flags(call);
  if (!transfer.scatter(call.tracee, first.bytes)) return -EFAULT;
  transfer.describe_read(call.tracee, size > transfer.size ? MSG_TRUNC : 0);
  socket.put_address(call.tracee, transfer.name, transfer.name_size_address, first.from);
  if ((flags & MSG_PEEK) == 0) {
    socket.datagram_memory -= size + datagram_overhead;
    socket.datagrams.pop_front();
    socket.clear_readable_if_empty();
  }
  return static_cast<std::int64_t>((flags & MSG_TRUNC) != 0 ? size : std::min(size, transfer.size));
}

// The result of a call that moves one message, or several. An error after the first stays for the next call.
std::int64_t move_messages(Call& call, EmulatedSocket& socket, decltype(send_one_datagram)* move) {
  if (call.number != SYS_sendmmsg && call.number != SYS_recvmmsg) return move(call, socket, transfer_of(call));
  int done = 0;
  for (; done < std::min(call.integer(2), IOV_MAX) && (done == 0 || socket.error == 0); ++done) {
    const Transfer transfer = transfer_of(call, static_cast<std::size_t>(done));
    const std::int64_t size = move(call, socket, transfer);
    if (size < 0) return done == 0 ? size : done;
    call.tracee.put(transfer.header + offsetof(mmsghdr, msg_len), static_cast<unsigned>(size));
  }
  return done;
}

}  // namespace

CallState send_datagrams(Call& call, EmulatedSocket& socket) {
  call.machine.descriptors_changed = true;
  return call.returns(move_messages(call, socket, send_one_datagram));
}

CallState receive_datagrams(Call& call, const DescriptorPointer& descriptor) {
  EmulatedSocket& socket = *descriptor->emulated;
  const std::int64_t result = move_messages(call, socket, receive_one_datagram);
  if (result != -EAGAIN || (transfer_flags(call) & MSG_DONTWAIT) != 0 || !is_blocking(*descriptor)) return call.returns(result);
  if (!socket.has_peer_ended) return call.wait_for(descriptor, POLLIN, -EAGAIN);
  if (const Transfer transfer = transfer_of(call); transfer.name != 0)
    call.tracee.put(transfer.name_size_address, socklen_t{0});
  return call.returns(0);
}

}  // namespace squall::supervisor
