#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <fstream>

#include "core/runtime/linux/errors.h"
#include "core/runtime/linux/socket.h"
#include "core/runtime/linux/wait_ready.h"

namespace squall::runtime {
namespace {

constexpr Duration back_off = std::chrono::milliseconds{50};

// The connection was gone before it was taken; the next one may be well (accept(2) names these).
bool concerns_one_connection(int error) {
  switch (error) {
    case ECONNABORTED:
    case EPROTO:
    case ENETDOWN:
    case ENOPROTOOPT:
    case EHOSTDOWN:
    case ENONET:
    case EHOSTUNREACH:
    case EOPNOTSUPP:
    case ENETUNREACH:
    case EPERM: return true;
    default: return false;
  }
}

// Something must be closed elsewhere before another connection can be taken.
bool is_shortage(int error) { return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM; }

// Connections may not take the mappings that stacks need. Each connection has a fiber, whose stack and the guard page below it
// are two of those that the process may have; a fiber that gets no stack is the end of the process.
bool leaves_enough_for_stacks(std::size_t fibers, AcceptPriority priority) {
  static const std::size_t fibers_max = [] {
    std::size_t mappings = 0;
    std::ifstream{"/proc/sys/vm/max_map_count"} >> mappings;
    return (mappings == 0 ? std::size_t{65'530} : mappings) / 2 / 4 * 3;
  }();
  return fibers < fibers_max + fibers_max / 32 * static_cast<std::size_t>(priority);
}

bool has_waiting(int listener) {
  pollfd asked{.fd = listener, .events = POLLIN, .revents = 0};
  return ::poll(&asked, 1, 0) > 0;
}

}  // namespace

Result<void> LinuxListener::bind(const SocketAddress& address) {
  const int on = 1;
  const int off = 0;
  if (setsockopt(fd_.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0) return last_error();
  if (address.family() == AF_INET6) (void)setsockopt(fd_.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  if (::bind(fd_.get(), address.get(), address.length) != 0) return last_error();
  if (::listen(fd_.get(), SOMAXCONN) != 0) return last_error();
  SocketAddress bound;
  bound.length = sizeof bound.storage;
  if (getsockname(fd_.get(), bound.get(), &bound.length) != 0) return last_error();
  local_ = endpoint_of(bound);
  return core_.reactor.add(fd_.get(), watch_);
}

Result<std::unique_ptr<Connection>> LinuxListener::accept() {
  const WaitsFor waits{core_, watch_.in};
  core_.breathe();
  while (fd_) {
    SocketAddress from;
    from.length = sizeof from.storage;
    watch_.in.ready = false;
    UniqueFd fd;
    if (core_.descriptors.admits(priority_, core_.files.descriptors()) &&
        leaves_enough_for_stacks(core_.scheduler.alive(), priority_)) {
      fd.reset(uninterrupted([&] { return accept4(fd_.get(), from.get(), &from.length, SOCK_NONBLOCK | SOCK_CLOEXEC); }));
    } else {
      core_.files.trim();
      errno = has_waiting(fd_.get()) ? EMFILE : EAGAIN;
    }
    if (fd) {
      if (auto connection = accepted(std::move(fd), from)) return connection;
      errno = ENOMEM;  // epoll had no room for it: it is dropped
    }
    if (errno == EAGAIN) {
      while (fd_ && !watch_.in.ready) core_.scheduler.park();
    } else if (is_shortage(errno)) {
      core_.metrics.counter("squall_accept_shortages_total").add();
      const Instant until = core_.clock.now() + back_off;
      while (fd_ && core_.clock.now() < until) (void)core_.scheduler.park_until(until);
    } else if (!concerns_one_connection(errno)) {
      return last_error();
    }
  }
  return std::unexpected{IoError::closed};
}

Result<std::unique_ptr<Connection>> LinuxListener::accepted(UniqueFd fd, const SocketAddress& from) {
  auto connection = std::make_unique<LinuxConnection>(core_, std::move(fd));
  if (auto prepared = connection->prepare(); !prepared) return std::unexpected{prepared.error()};
  connection->set_peer(endpoint_of(from));
  return connection;
}

void LinuxListener::close() {
  fd_.reset();
  claim_.release();
  core_.scheduler.unpark(watch_.in.waiter);
}

Result<std::unique_ptr<Listener>> listen_on(Core& core, const Endpoint& endpoint) {
  auto addresses = resolve(core, endpoint, Purpose::listen, end_of_time);
  if (!addresses) return std::unexpected{addresses.error()};
  // Of a name that is both, `localhost` say, the JVM takes IPv4: Kafka listens there, and its clients try nothing else.
  const auto is_four = [](const SocketAddress& address) { return address.family() == AF_INET; };
  const auto four = endpoint.host.empty() ? addresses->end() : std::ranges::find_if(*addresses, is_four);
  if (four != addresses->end()) std::rotate(addresses->begin(), four, four + 1);
  IoError error = IoError::invalid_argument;
  for (const SocketAddress& address : *addresses) {
    UniqueFd fd{::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    if (!fd) {
      error = io_error_of(errno);
      continue;
    }
    auto listener = std::make_unique<LinuxListener>(core, std::move(fd));
    auto bound = listener->bind(address);
    if (bound) return listener;
    error = bound.error();
  }
  return std::unexpected{error};
}

}  // namespace squall::runtime
