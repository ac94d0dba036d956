// The system calls that read and write. The kernel moves the bytes whenever it can do so without blocking.
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <utility>

#include "sim/programs/gaps.h"
#include "sim/programs/virtual/call_table.h"
#include "sim/programs/virtual/datagrams.h"
#include "sim/programs/virtual/signals.h"
#include "sim/programs/virtual/transfer.h"

namespace squall::supervisor {
namespace {

// A writable pipe or socket takes this much without blocking.
constexpr std::size_t small_write_bytes = 2048;

bool is_byte_stream(const Descriptor& descriptor) {
  int type = SOCK_STREAM;
  socklen_t size = sizeof type;
  getsockopt(descriptor.copy.get(), SOL_SOCKET, SO_TYPE, &type, &size);
  return type == SOCK_STREAM;
}

// Nobody else runs meanwhile, so nobody sees the flag.
class WithoutBlocking {
 public:
  explicit WithoutBlocking(const Descriptor& descriptor) : copy_{descriptor.copy.get()}, flags_{fcntl(copy_, F_GETFL)} {
    fcntl(copy_, F_SETFL, flags_ | O_NONBLOCK);
  }
  ~WithoutBlocking() { fcntl(copy_, F_SETFL, flags_); }
  WithoutBlocking(const WithoutBlocking&) = delete;
  WithoutBlocking& operator=(const WithoutBlocking&) = delete;

 private:
  int copy_;
  int flags_;
};

// A blocking write, or a read with MSG_WAITALL, returns only when all bytes are moved.
CallState transfer_all(Call& call, const DescriptorPointer& descriptor, const Transfer& transfer, short direction) {
  const WithoutBlocking unblocked{*descriptor};
  const int copy = descriptor->copy.get();
  std::size_t& done = call.pending.progress;
  while (done < transfer.size) {
    const ProgramBuffer part = transfer.next_part(done);
    ByteBuffer bytes(part.size);
    ssize_t count = 0;
    if (direction == POLLIN) {
      count = read(copy, bytes.data(), bytes.size());
      if (count > 0) call.tracee.write(part.address, bytes.data(), static_cast<std::size_t>(count));
    } else if (!is_ready(*descriptor, 0) && call.tracee.read(part.address, bytes.data(), bytes.size())) {
      const bool is_socket = descriptor->kind == Descriptor::Kind::socket;
      count = is_socket ? send(copy, bytes.data(), bytes.size(), MSG_NOSIGNAL) : write(copy, bytes.data(), bytes.size());
    }
    if (count < 0 && errno == EAGAIN) return call.wait_for(descriptor, direction, -EAGAIN);
    if (count <= 0) break;
    done += static_cast<std::size_t>(count);
  }
  // The kernel gives the program the error, and SIGPIPE.
  return done == 0 ? CallState::resumes : call.returns(static_cast<std::int64_t>(done));
}

CallState read_random_device(const Call& call) {
  const Transfer transfer = transfer_of(call);
  for (std::size_t done = 0; done < transfer.size;) {
    const ProgramBuffer part = transfer.next_part(done);
    if (!call.fill_random(part.address, part.size)) return call.returns(-EFAULT);
    done += part.size;
  }
  return call.returns(static_cast<std::int64_t>(transfer.size));
}

std::size_t unread_bytes(const Descriptor& descriptor) {
  int count = 0;
  ioctl(descriptor.copy.get(), FIONREAD, &count);
  return static_cast<std::size_t>(count);
}

// The result of a read from a TCP socket, where the Unix socket would give another.
std::optional<int> tcp_read_result(const Call& call, const Descriptor& descriptor) {
  EmulatedSocket& tcp = *descriptor.emulated;
  if (tcp.state == EmulatedSocket::State::fresh || tcp.state == EmulatedSocket::State::listening) return -ENOTCONN;
  if (tcp.error == 0 || call.pending.progress > 0 || unread_bytes(descriptor) > 0) return std::nullopt;
  return tcp.has_peer_ended ? 0 : -tcp.take_error();
}

// The errno value of a write to a TCP socket, or 0 if the Unix socket decides.
int tcp_write_error(Call& call, EmulatedSocket& tcp, int flags) {
  if ((flags & (MSG_OOB | MSG_FASTOPEN)) != 0) touch_gap<"virtual-time-socket-option">();
  if ((flags & MSG_FASTOPEN) != 0) return EOPNOTSUPP;
  const bool is_unconnected = tcp.state == EmulatedSocket::State::fresh || tcp.state == EmulatedSocket::State::listening;
  if (!is_unconnected && (tcp.error == 0 || call.pending.progress > 0)) return 0;
  const int error = is_unconnected ? EPIPE : tcp.take_error();
  if (error == EPIPE && (flags & MSG_NOSIGNAL) == 0) tgkill(call.process.id, call.tracee.id(), SIGPIPE);
  return error;
}

// TCP neither takes nor returns an address with its bytes.
CallState transfer_without_name(Call& call, const Transfer& transfer) {
  CallArguments arguments = call.arguments;
  if (transfer.header == 0) arguments[4] = arguments[5] = 0;
  static_assert(offsetof(msghdr, msg_name) == 0);
  call.tracee.put(transfer.header, Word{0});
  const std::int64_t result = call.tracee.call(call.number, arguments);
  call.tracee.put(transfer.header, transfer.name);
  return call.returns(result);
}

// The number may already stand for another file, so the supervisor reads from its copy.
CallState read_closed_descriptor(Call& call) {
  const DescriptorPointer closed = call.pending.descriptor;
  if (closed->emulated != nullptr && !closed->emulated->is_tcp()) return receive_datagrams(call, closed);
  if (!is_ready(*closed, POLLIN)) return call.wait_for(closed, POLLIN, -EAGAIN);
  const ProgramBuffer part = transfer_of(call).next_part(call.pending.progress);
  ByteBuffer bytes(part.size);
  const ssize_t count = read(closed->copy.get(), bytes.data(), bytes.size());
  if (count < 0) return call.returns(-errno);
  call.tracee.write(part.address, bytes.data(), static_cast<std::size_t>(count));
  return call.returns(static_cast<std::int64_t>(call.pending.progress) + count);
}

CallState handle_read(Call& call) {
  if (call.lost_descriptor()) return read_closed_descriptor(call);
  const DescriptorPointer descriptor = call.descriptor(0);
  call.is_free = descriptor == nullptr || !descriptor->copy;
  if (descriptor != nullptr && descriptor->kind == Descriptor::Kind::random) return read_random_device(call);
  if (call.is_free) call.offer_to_stub();
  if (call.is_free) return CallState::resumes;
  if (descriptor->kind != Descriptor::Kind::socket && !call.is_any(SYS_read, SYS_readv)) return call.returns(-ENOTSOCK);
  if (descriptor->signals) return read_signal_descriptor(call, descriptor);
  const int flags = transfer_flags(call);
  const EmulatedSocket* const socket = descriptor->emulated.get();
  if (socket != nullptr) {
    if ((flags & MSG_ERRQUEUE) != 0) return call.returns(-EAGAIN);
    if (!socket->is_tcp()) return receive_datagrams(call, descriptor);
    if (const auto result = tcp_read_result(call, *descriptor)) return call.returns(*result);
    // As TCP does without urgent data. A Unix socket says EOPNOTSUPP instead if the kernel lacks CONFIG_AF_UNIX_OOB.
    if ((flags & MSG_OOB) != 0 && !is_ready(*descriptor, POLLPRI)) return call.returns(-EINVAL);
  }
  const bool is_empty = call.number == SYS_read && call[2] == 0;
  const bool blocks = !is_empty && (flags & (MSG_DONTWAIT | MSG_ERRQUEUE | MSG_OOB)) == 0 && is_blocking(*descriptor);
  if (blocks && !is_ready(*descriptor, POLLIN)) return call.wait_for(descriptor, POLLIN, -EAGAIN);
  if (!blocks) call.offer_to_stub();
  // A writer may wait for room.
  if (socket == nullptr) {
    call.machine.descriptors_changed = true;
  } else if (call.machine.table.unsent(socket->connection) > 0) {
    call.machine.turn.used_host_sockets = true;
  }
  const bool waits_for_all = blocks && ((flags & MSG_WAITALL) != 0 || call.number == SYS_recvmmsg);
  if (!waits_for_all && (socket == nullptr || call.number == SYS_read || call.number == SYS_readv)) return CallState::resumes;
  const Transfer transfer = transfer_of(call);
  if (socket != nullptr && transfer.name != 0) call.tracee.put(transfer.name_size_address, socklen_t{0});
  if (waits_for_all && call.number != SYS_recvmmsg && is_byte_stream(*descriptor)) {
    if ((flags & MSG_PEEK) == 0 && (socket != nullptr || !transfer.has_control_data)) {
      if (transfer.name != 0) call.tracee.put(transfer.name_size_address, socklen_t{0});
      transfer.describe_read(call.tracee, 0);
      return transfer_all(call, descriptor, transfer, POLLIN);
    }
    const bool lacks_bytes =
        socket != nullptr && unread_bytes(*descriptor) < transfer.size && !is_ready(*descriptor, POLLRDHUP);
    if (lacks_bytes && !call.has_timed_out()) return call.retry_while_busy(-EAGAIN);
  }
  if (!waits_for_all && transfer.name == 0) return CallState::resumes;
  const WithoutBlocking unblocked{*descriptor};
  if (socket != nullptr) return transfer_without_name(call, transfer);
  call.tracee.run_call();
  return CallState::resumes;
}

void note_write(Call& call, const Descriptor& descriptor) {
  Machine& machine = call.machine;
  if (descriptor.emulated != nullptr) call.note_segment(*descriptor.emulated);
  (descriptor.reaches_host ? machine.turn.used_host_sockets : machine.descriptors_changed) = true;
  if (descriptor.kind != Descriptor::Kind::file) return;
  machine.shared.write_times[descriptor.identity] = call.read_clock(CLOCK_REALTIME);
  machine.report_file_change(descriptor.path);
}

CallState handle_write(Call& call) {
  if (call.lost_descriptor()) return call.returns(-EBADF);
  const DescriptorPointer descriptor = call.descriptor(0);
  if (descriptor == nullptr) return CallState::resumes;
  EmulatedSocket* const socket = descriptor->emulated.get();
  if (socket != nullptr) {
    if (!socket->is_tcp()) return send_datagrams(call, *socket);
    if (const int error = tcp_write_error(call, *socket, transfer_flags(call))) return call.returns(-error);
  }
  const bool blocks = (transfer_flags(call) & MSG_DONTWAIT) == 0 && is_blocking(*descriptor);
  if (socket != nullptr && socket->state == EmulatedSocket::State::connecting) {
    return blocks ? call.wait_for(descriptor, POLLOUT, -EAGAIN) : call.returns(-EAGAIN);
  }
  if (descriptor->kind == Descriptor::Kind::file && call[2] == 0) return CallState::resumes;
  note_write(call, *descriptor);
  if (!blocks && descriptor->copy) call.offer_to_stub();
  if (!blocks && (socket == nullptr || call.number == SYS_write || call.number == SYS_writev)) return CallState::resumes;
  const Transfer transfer = transfer_of(call);
  if (!blocks) return transfer.name == 0 ? CallState::resumes : transfer_without_name(call, transfer);
  const bool is_writable = is_ready(*descriptor, POLLOUT);
  if (transfer.name != 0 && socket == nullptr) {  // readiness says nothing about the receiver's queue
    const WithoutBlocking unblocked{*descriptor};
    call.pending.descriptor = descriptor;
    return call.retry_while_busy(call.tracee.call(call.number, call.arguments));
  }
  if (is_writable && transfer.size <= small_write_bytes && call.pending.progress == 0)
    return transfer.name == 0 ? CallState::resumes : transfer_without_name(call, transfer);
  if (!transfer.has_control_data && call.number != SYS_sendmmsg && is_byte_stream(*descriptor)) {
    return transfer_all(call, descriptor, transfer, POLLOUT);
  }
  if (!is_writable) return call.wait_for(descriptor, POLLOUT, -EAGAIN);
  const WithoutBlocking unblocked{*descriptor};
  call.tracee.run_call();
  return CallState::resumes;
}

CallState change_file_content(Call& call) {
  if (const DescriptorPointer descriptor = call.descriptor(0)) note_write(call, *descriptor);
  return CallState::resumes;
}

// sendfile and splice may move fewer bytes than requested.
CallState copy_between_descriptors(Call& call) {
  const bool is_splice = call.number == SYS_splice;
  const DescriptorPointer from = call.descriptor(is_splice ? 0 : 1);
  const DescriptorPointer to = call.descriptor(is_splice ? 2 : 0);
  if (from == nullptr || to == nullptr) return CallState::resumes;
  if (from->kind == Descriptor::Kind::random) return call.returns(-EINVAL);
  if (to->emulated != nullptr) {
    if (const int error = to->emulated->is_tcp() ? tcp_write_error(call, *to->emulated, 0) : EINVAL)
      return call.returns(-error);
  }
  if (from->emulated != nullptr) {
    if (const auto result = from->emulated->is_tcp() ? tcp_read_result(call, *from) : -EINVAL) return call.returns(*result);
  }
  if (!is_splice || (call[5] & SPLICE_F_NONBLOCK) == 0) {
    if (is_blocking(*from) && !is_ready(*from, POLLIN)) return call.wait_for(from, POLLIN, -EAGAIN);
    if (is_blocking(*to) && !is_ready(*to, POLLOUT)) return call.wait_for(to, POLLOUT, -EAGAIN);
  }
  note_write(call, *to);
  call.machine.descriptors_changed = call.machine.turn.used_host_sockets = true;
  const WithoutBlocking source{*from};
  const WithoutBlocking sink{*to};
  call.tracee.run_call();
  return CallState::resumes;
}

}  // namespace

std::vector<HandledCalls> transfer_calls() {
  return {{handle_read, {SYS_read, SYS_readv, SYS_recvfrom, SYS_recvmsg, SYS_recvmmsg}},
          {handle_write, {SYS_write, SYS_writev, SYS_sendto, SYS_sendmsg, SYS_sendmmsg}},
          {change_file_content, {SYS_pwrite64, SYS_pwritev, SYS_pwritev2, SYS_ftruncate, SYS_fallocate}},
          {copy_between_descriptors, {SYS_sendfile, SYS_splice}}};
}

}  // namespace squall::supervisor
