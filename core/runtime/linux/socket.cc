#include "core/runtime/linux/socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/socket.h>

#include "core/runtime/linux/errors.h"
#include "core/runtime/linux/file.h"
#include "core/runtime/linux/iovecs.h"
#include "core/runtime/linux/wait_ready.h"

namespace squall::runtime {
namespace {

// What is looked up in the page cache, and sent, in one go: a Fetch of the usual size, and less than a millisecond's work.
constexpr std::uint64_t send_file_bytes_max = std::uint64_t{1024} * 1024;

constexpr std::size_t bulk_read_bytes = std::size_t{32} * 1024;

// When this is false, epoll reports the next edge.
bool is_writable(int fd) {
  pollfd one{.fd = fd, .events = POLLOUT, .revents = 0};
  return ::poll(&one, 1, 0) != 0;
}

void set_option(int fd, int level, int option, int value = 1) {
  (void)setsockopt(fd, level, option, &value, sizeof value);  // worth having, not worth failing for
}

// A reset or a time-out of an established stream are one to its user.
IoError stream_error(int error) { return error == ETIMEDOUT ? IoError::connection_reset : io_error_of(error); }

// Sets errno on failure.
bool bind_source(int fd, const std::string& host) {
  if (host.empty()) return true;
  const auto source = look_up(Endpoint{.host = host, .port = 0}, AI_NUMERICHOST);
  errno = EINVAL;
  return source && ::bind(fd, source->front().get(), source->front().length) == 0;
}

}  // namespace

LinuxConnection::~LinuxConnection() { SQUALL_ASSERT(loans_ == 0, "a connection outlives the calls that use it"); }

Result<void> LinuxConnection::prepare() {
  set_option(fd_.get(), IPPROTO_TCP, TCP_NODELAY);
  set_option(fd_.get(), SOL_SOCKET, SO_KEEPALIVE);
  return core_.reactor.add(fd_.get(), watch_);
}

void LinuxConnection::set_buffers(SocketBuffers buffers) {
  const auto size = [](std::int64_t bytes) { return static_cast<int>(std::min<std::int64_t>(bytes, INT32_MAX)); };
  if (buffers.send > 0) set_option(fd_.get(), SOL_SOCKET, SO_SNDBUF, size(buffers.send));
  if (buffers.receive <= 0) return;
  set_option(fd_.get(), SOL_SOCKET, SO_RCVBUF, size(buffers.receive));
  // The handshake has limited the window to the default buffer.
  set_option(fd_.get(), IPPROTO_TCP, TCP_WINDOW_CLAMP, size(2 * buffers.receive));
}

Result<void> LinuxConnection::wait(Watch::Direction& direction) {
  const WaitsFor waits{core_, direction};
  while (true) {
    if (!fd_) return std::unexpected{IoError::closed};
    if (direction.ready) return {};
    if (deadline_ != end_of_time && core_.clock.now() >= deadline_) return std::unexpected{IoError::timed_out};
    (void)core_.scheduler.park_until(deadline_);
  }
}

template <class Call>
LinuxConnection::Attempt LinuxConnection::attempt(Watch::Direction& direction, std::size_t size,
                                                  std::optional<Duration> estimate, const Call& call) {
  const bool reads = &direction == &watch_.in;
  const auto once = [&call, fd = fd_.get()] {
    const ssize_t count = uninterrupted([&] { return call(fd); });
    return Attempt{.count = count, .error = count < 0 ? errno : 0};
  };
  // A short read has drained the socket (epoll(7)), so the next one can wait without trying first.
  const auto is_short = [size](const Attempt& done) { return done.count > 0 && static_cast<std::size_t>(done.count) < size; };
  if (!estimate) {
    const Attempt done = once();
    direction.ready = done.error != EAGAIN && !(reads && is_short(done));
    return done;
  }
  // The flag is cleared first, so that an edge that comes while the thread works is not lost.
  struct Readiness {
    Watch::Direction& direction;
    bool blocked = false;
    ~Readiness() { direction.ready = direction.ready || !blocked; }
  };
  Readiness readiness{direction};
  direction.ready = false;
  const Loan loan{*this};
  const auto on_thread = [&, fd = fd_.get()] {
    const Attempt done = once();
    readiness.blocked = done.error == EAGAIN || (is_short(done) && (reads || !is_writable(fd)));
    return done;
  };
  return core_.threads.network().run(on_thread, *estimate, OnCancel::withdraw);
}

// The size of the buffer says little about a read, so the socket is asked. Small requests are spared that system call.
std::optional<Duration> LinuxConnection::plan_read(std::size_t size) {
  Threads& threads = core_.threads;
  if (!reads_bulk_ && size < 8 * bulk_read_bytes && !threads.offloads_everything()) return std::nullopt;
  int available = 0;
  if (!threads.should_offload(OffloadPolicy::copy_time(size)) || ioctl(fd_.get(), FIONREAD, &available) != 0)
    return std::nullopt;
  const Duration estimate = OffloadPolicy::copy_time(std::min(size, static_cast<std::size_t>(available)));
  if (available == 0 || !threads.should_offload(estimate)) return std::nullopt;
  return estimate;
}

std::optional<Duration> LinuxConnection::plan_write(std::size_t size) {
  const Duration estimate = OffloadPolicy::copy_time(size);
  if (!core_.threads.should_offload(estimate)) return std::nullopt;
  // A full socket is not worth a thread switch. After the deadline the write is still tried.
  if (!watch_.out.ready) (void)wait(watch_.out);
  return estimate;
}

template <class Plan, class Call>
Result<std::size_t> LinuxConnection::transfer(Watch::Direction& direction, std::size_t size, const Plan& plan,
                                              const Call& call) {
  core_.breathe();
  while (fd_) {
    const std::optional<Duration> estimate = plan();
    if (!fd_) break;
    const Attempt done = attempt(direction, size, estimate, call);
    if (!fd_) break;
    if (done.count >= 0) return static_cast<std::size_t>(done.count);
    if (done.error != EAGAIN) return std::unexpected{stream_error(done.error)};
    if (auto ready = wait(direction); !ready) return std::unexpected{ready.error()};
  }
  return std::unexpected{IoError::closed};
}

Result<std::size_t> LinuxConnection::read(MutableBytes into) {
  if (into.empty()) return std::size_t{0};
  const std::size_t size = std::min(into.size(), call_bytes_max);
  const bool has_backlog = watch_.in.ready && reads_bulk_;
  if (!watch_.in.ready && !watch_.hung_up && (deadline_ == end_of_time || core_.clock.now() < deadline_)) {
    if (auto ready = wait(watch_.in); !ready) return std::unexpected{ready.error()};
  }
  const auto plan = [&] {
    const std::optional<Duration> estimate = plan_read(size);
    // Without a thread, a connection with a backlog of large requests would never wait, and the others would wait for all of
    // it.
    if (!estimate && has_backlog && size > 2 * bulk_read_bytes) core_.scheduler.yield();
    return estimate;
  };
  const auto got = transfer(watch_.in, size, plan, [&](int fd) { return ::recv(fd, into.data(), size, 0); });
  reads_bulk_ = got.value_or(0) >= std::min(size, bulk_read_bytes);
  core_.metrics.machine().received_bytes += got.value_or(0);
  return got;
}

Result<std::size_t> LinuxConnection::writev(std::span<const ByteView> from, More more) {
  Iovecs vectors{from};
  if (vectors.bytes() == 0) return std::size_t{0};
  msghdr message{};
  message.msg_iov = vectors.data();
  message.msg_iovlen = vectors.count();
  const int flags = MSG_NOSIGNAL | (more == More::yes ? MSG_MORE : 0);
  auto taken = transfer(
      watch_.out, vectors.bytes(), [&] { return plan_write(vectors.bytes()); },
      [&](int fd) { return ::sendmsg(fd, &message, flags); });
  core_.metrics.machine().sent_bytes += taken.value_or(0);
  if (more == More::no && taken && *taken == vectors.bytes()) cork(false);
  return taken;
}

Result<std::size_t> LinuxConnection::send_file(File& file, std::uint64_t at, std::uint64_t length, More more) {
  if (length == 0) return std::size_t{0};
  auto& from = static_cast<LinuxFile&>(file);  // a World's connections take the files of that World
  const auto size = static_cast<std::size_t>(std::min(length, send_file_bytes_max));
  core_.breathe();
  const bool known_warm = warmed_.file == &from && at >= warmed_.begin && at + size <= warmed_.end;
  if (!known_warm) warmed_ = {};
  while (fd_) {
    if (!watch_.out.ready) warmed_ = {};
    const std::optional<Duration> estimate = plan_write(size);
    if (warmed_.file == nullptr) {
      if (auto warm = from.warm(at, size); !warm) return std::unexpected{warm.error()};
    }
    Attempt done;
    {
      // The pin ends before any wait for the peer: a slow one must not tie up a descriptor.
      const auto pinned = from.pin();
      if (!pinned) return std::unexpected{pinned.error()};
      if (!fd_) break;  // closed during one of the waits above
      if (more == More::yes) cork(true);
      auto offset = static_cast<off_t>(at);
      done = attempt(watch_.out, size, estimate,
                     [&, source = from.fd()](int fd) { return ::sendfile(fd, source, &offset, size); });
    }
    if (!fd_) break;
    const ssize_t count = done.count;
    const bool part = count > 0 && static_cast<std::size_t>(count) < size;
    warmed_ = part ? Warmed{&from, at, at + size} : Warmed{};
    if (count >= 0) {
      core_.metrics.machine().sent_bytes += static_cast<std::uint64_t>(count);
      if (more == More::no && !part) cork(false);
      return static_cast<std::size_t>(count);
    }
    if (done.error != EAGAIN) return std::unexpected{stream_error(done.error)};
    // The peer may take minutes; the page cache may have forgotten the range by then, so it is looked up again.
    if (auto ready = wait(watch_.out); !ready) return std::unexpected{ready.error()};
  }
  return std::unexpected{IoError::closed};
}

// sendfile(2) has no MSG_MORE.
void LinuxConnection::cork(bool on) {
  if (corked_ == on || !fd_) return;
  corked_ = on;
  set_option(fd_.get(), IPPROTO_TCP, TCP_CORK, on ? 1 : 0);
}

void LinuxConnection::set_deadline(Instant deadline) {
  deadline_ = deadline;
  core_.scheduler.unpark(watch_.in.waiter);  // to wait anew
  core_.scheduler.unpark(watch_.out.waiter);
}

Result<void> LinuxConnection::end_writing() {
  if (!fd_) return std::unexpected{IoError::closed};
  if (::shutdown(fd_.get(), SHUT_WR) != 0) return std::unexpected{stream_error(errno)};
  return {};
}

void LinuxConnection::close() {
  if (loans_ > 0 && fd_) closing_ = std::move(fd_);
  fd_.reset();  // leaves epoll by itself
  claim_.release();
  core_.scheduler.unpark(watch_.in.waiter);
  core_.scheduler.unpark(watch_.out.waiter);
}

Result<void> LinuxConnection::connect(const SocketAddress& address, Instant deadline) {
  if (::connect(fd_.get(), address.get(), address.length) != 0) {
    if (errno != EINPROGRESS && errno != EINTR) return last_error();
    deadline_ = deadline;
    watch_.out.ready = false;
    if (auto ready = wait(watch_.out); !ready) return ready;
    deadline_ = end_of_time;
    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(fd_.get(), SOL_SOCKET, SO_ERROR, &error, &size) != 0) return last_error();
    if (error != 0) return std::unexpected{io_error_of(error)};
  }
  return {};
}

Result<std::unique_ptr<Connection>> connect_to(Core& core, const Endpoint& endpoint, Instant deadline,
                                               const std::string& source_host) {
  const auto addresses = resolve(core, endpoint, Purpose::connect, deadline);
  if (!addresses) return std::unexpected{addresses.error()};
  IoError error = IoError::unreachable;
  auto left = static_cast<std::int64_t>(addresses->size());
  for (const SocketAddress& address : *addresses) {
    // One that does not answer leaves the others their share of the time.
    const Instant now = core.clock.now();
    const Instant until = deadline == end_of_time ? deadline : now + (deadline - now) / left;
    --left;
    UniqueFd fd{::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    if (!fd || !bind_source(fd.get(), source_host)) {
      error = io_error_of(errno);
      continue;
    }
    auto connection = std::make_unique<LinuxConnection>(core, std::move(fd));
    auto connected = connection->prepare();
    if (connected) connected = connection->connect(address, until);
    if (connected) {
      connection->set_peer(endpoint_of(address));
      return connection;
    }
    error = connected.error();
    if (error == IoError::timed_out && deadline != end_of_time && core.clock.now() >= deadline) break;
  }
  return std::unexpected{error};
}

}  // namespace squall::runtime
