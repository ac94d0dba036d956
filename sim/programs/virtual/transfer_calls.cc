// The system calls that read and write. The kernel moves the bytes whenever it can do so without blocking.
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <climits>
#include <utility>

#include "sim/programs/virtual/call_table.h"
#include "sim/programs/virtual/signals.h"
#include "sim/programs/virtual/udp.h"

namespace squall::supervisor {
namespace {

constexpr std::size_t transfer_bytes_max = std::size_t{256} << 10U;
// A writable pipe or socket takes this much without blocking.
constexpr std::size_t small_write_bytes = 2048;

struct ProgramBuffer {
  Word address = 0;
  std::size_t size = 0;
};
static_assert(sizeof(ProgramBuffer) == sizeof(iovec));

struct Transfer {
  std::vector<ProgramBuffer> buffers;  // of the first message
  std::size_t size = 0;
  Word destination = 0;
  bool has_control_data = false;
};

bool has_message_header(long number) {
  return number == SYS_sendmsg || number == SYS_recvmsg || number == SYS_sendmmsg || number == SYS_recvmmsg;
}

int transfer_flags(const Call& call) {
  if (call.number == SYS_sendmsg || call.number == SYS_recvmsg) return call.integer(2);
  return call.number == SYS_sendto || call.number == SYS_recvfrom || has_message_header(call.number) ? call.integer(3) : 0;
}

Transfer transfer_of(const Call& call) {
  Transfer transfer{.buffers = {{call[1], call[2]}}, .destination = call.number == SYS_sendto ? call[4] : 0};
  ProgramBuffer list = transfer.buffers.front();
  if (has_message_header(call.number)) {
    const auto header = call.tracee.get<msghdr>(call[1]);
    list = {std::bit_cast<Word>(header.msg_iov), header.msg_iovlen};
    transfer.destination = std::bit_cast<Word>(header.msg_name);
    transfer.has_control_data = header.msg_controllen > 0;
  }
  if (has_message_header(call.number) || call.number == SYS_readv || call.number == SYS_writev) {
    transfer.buffers.assign(std::min<std::size_t>(list.size, IOV_MAX), {});
    call.tracee.read(list.address, transfer.buffers.data(), transfer.buffers.size() * sizeof(ProgramBuffer));
  }
  for (const ProgramBuffer& buffer : transfer.buffers) transfer.size += buffer.size;
  return transfer;
}

// The next contiguous part after `done` bytes; empty at the end.
ProgramBuffer next_part(const Transfer& transfer, std::size_t done) {
  for (const ProgramBuffer& buffer : transfer.buffers) {
    if (done < buffer.size) return {buffer.address + done, std::min(buffer.size - done, transfer_bytes_max)};
    done -= buffer.size;
  }
  return {};
}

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
    const ProgramBuffer part = next_part(transfer, done);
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
    const ProgramBuffer part = next_part(transfer, done);
    if (!call.fill_random(part.address, part.size)) return call.returns(-EFAULT);
    done += part.size;
  }
  return call.returns(static_cast<std::int64_t>(transfer.size));
}

bool has_tcp_error(const Call& call, const Descriptor& descriptor) {
  return descriptor.tcp != nullptr && descriptor.tcp->error != 0 && call.pending.progress == 0;
}

// The number may already stand for another file, so the supervisor reads from its copy.
CallState read_closed_descriptor(Call& call) {
  const DescriptorPointer closed = call.pending.descriptor;
  if (!is_ready(*closed, POLLIN)) return call.wait_for(closed, POLLIN, -EAGAIN);
  const ProgramBuffer part = next_part(transfer_of(call), call.pending.progress);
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
  if (call.is_free) return CallState::resumes;
  if (descriptor->signals) return read_signal_descriptor(call, descriptor);
  if (has_tcp_error(call, *descriptor)) return call.returns(-std::exchange(descriptor->tcp->error, 0));
  const int flags = transfer_flags(call);
  const bool is_empty = call.number == SYS_read && call[2] == 0;
  const bool blocks = !is_empty && (flags & (MSG_DONTWAIT | MSG_ERRQUEUE | MSG_OOB)) == 0 && is_blocking(*descriptor);
  if (blocks && !is_ready(*descriptor, POLLIN)) return call.wait_for(descriptor, POLLIN, -EAGAIN);
  // A writer may wait for room.
  if (descriptor->tcp == nullptr) {
    call.machine.descriptors_changed = true;
  } else if (call.machine.table.unsent(descriptor->tcp->connection) > 0) {
    call.machine.turn.used_host_sockets = true;
  }
  if (blocks && ((flags & MSG_WAITALL) != 0 || call.number == SYS_recvmmsg)) {
    if ((flags & MSG_PEEK) == 0 && call.number == SYS_recvfrom && is_byte_stream(*descriptor)) {
      call.tracee.put(call[5], socklen_t{0});
      return transfer_all(call, descriptor, transfer_of(call), POLLIN);
    }
    const WithoutBlocking unblocked{*descriptor};
    call.tracee.run_call();
  } else if (descriptor->tcp != nullptr && call.number == SYS_recvfrom && call[4] != 0) {
    call.tracee.put(call[5], socklen_t{0});  // TCP returns no address
    return call.returns(call.tracee.call(SYS_recvfrom, {call[0], call[1], call[2], call[3], 0, 0}));
  }
  return CallState::resumes;
}

void note_write(Call& call, const Descriptor& descriptor) {
  Machine& machine = call.machine;
  (descriptor.reaches_host ? machine.turn.used_host_sockets : machine.descriptors_changed) = true;
  if (descriptor.kind != Descriptor::Kind::file) return;
  machine.shared.write_times[descriptor.identity] = call.read_clock(CLOCK_REALTIME);
  machine.report_file_change(descriptor.path);
}

CallState handle_write(Call& call) {
  if (call.lost_descriptor()) return call.returns(-EBADF);
  const DescriptorPointer descriptor = call.descriptor(0);
  if (descriptor == nullptr) return CallState::resumes;
  if (has_tcp_error(call, *descriptor)) return call.returns(-std::exchange(descriptor->tcp->error, 0));
  if (descriptor->kind == Descriptor::Kind::udp) {
    const Transfer transfer = transfer_of(call);
    ByteBuffer bytes(next_part(transfer, 0).size);
    call.tracee.read(next_part(transfer, 0).address, bytes.data(), bytes.size());
    assign_udp_port(call.machine.shared, *descriptor);
    inspect_datagram(call.machine, *descriptor, read_address(call.tracee, transfer.destination), bytes);
  }
  const bool blocks = (transfer_flags(call) & MSG_DONTWAIT) == 0 && is_blocking(*descriptor);
  if (descriptor->tcp != nullptr && descriptor->tcp->state == TcpSocket::State::connecting) {
    return blocks ? call.wait_for(descriptor, POLLOUT, -EAGAIN) : call.returns(-EAGAIN);
  }
  note_write(call, *descriptor);
  if (!blocks) return CallState::resumes;
  const Transfer transfer = transfer_of(call);
  const bool is_writable = is_ready(*descriptor, POLLOUT);
  if (transfer.destination != 0 && descriptor->tcp == nullptr) {  // readiness says nothing about the receiver's queue
    const WithoutBlocking unblocked{*descriptor};
    call.pending.descriptor = descriptor;
    return call.retry_while_busy(call.tracee.call(call.number, call.arguments));
  }
  if (is_writable && transfer.size <= small_write_bytes && call.pending.progress == 0) return CallState::resumes;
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
          {change_file_content, {SYS_pwrite64, SYS_pwritev, SYS_pwritev2, SYS_ftruncate}},
          {copy_between_descriptors, {SYS_sendfile, SYS_splice}}};
}

}  // namespace squall::supervisor
