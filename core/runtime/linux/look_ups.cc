#include "core/runtime/linux/look_ups.h"

#include <netdb.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cstring>
#include <system_error>
#include <thread>
#include <utility>

#include "core/base/assert.h"

namespace squall::runtime {
namespace {

// An answer that came too late is good for this long: as long as the JVM keeps any (networkaddress.cache.ttl).
constexpr Duration late_answer_age_max = std::chrono::seconds{30};

struct FreeAddresses {
  void operator()(addrinfo* list) const { freeaddrinfo(list); }
};

}  // namespace

Result<std::vector<SocketAddress>> look_up(const Endpoint& endpoint, int flags) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  addrinfo* list = nullptr;
  const std::string port = std::to_string(endpoint.port);
  const char* host = endpoint.host.empty() ? nullptr : endpoint.host.c_str();
  if (getaddrinfo(host, port.c_str(), &hints, &list) != 0) return std::unexpected{IoError::name_not_resolved};
  const std::unique_ptr<addrinfo, FreeAddresses> owned{list};
  std::vector<SocketAddress> addresses;
  for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
    SocketAddress address;
    std::memcpy(&address.storage, entry->ai_addr, entry->ai_addrlen);
    address.length = entry->ai_addrlen;
    addresses.push_back(address);
  }
  if (addresses.empty()) return std::unexpected{IoError::name_not_resolved};
  return addresses;
}

LookUps::LookUps(Scheduler& scheduler, Reactor& reactor, const Clock& clock, Ask ask)
    : scheduler_{scheduler}, clock_{clock}, ask_{std::move(ask)}, ended_{std::make_shared<Ended>()} {
  ended_->wake.reset(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!ended_->wake) fatal(ExitCode::internal_error, "cannot create an eventfd; check the limit of open files (ulimit -n)");
  watch_.on_ready = [this] { collect(); };
  if (!reactor.add(ended_->wake.get(), watch_))
    fatal(ExitCode::internal_error, "cannot add an eventfd to epoll; check fs.epoll.max_user_watches");
}

LookUps::~LookUps() {
  const std::lock_guard guard{ended_->lock};
  ended_->wake.reset();
}

Result<std::vector<SocketAddress>> LookUps::find(const Endpoint& endpoint, Instant deadline) {
  const std::string name = to_string(endpoint);
  std::shared_ptr<LookUp> one = latest_[name];
  if (one == nullptr || !is_of_use(*one)) {
    one = latest_[name] = std::make_shared<LookUp>();
    begin(one, endpoint);
  }
  one->waiting.push_back(scheduler_.current());
  while (!one->ended) {
    if (clock_.now() >= deadline) return std::unexpected{IoError::timed_out};
    (void)scheduler_.park_until(deadline);
  }
  const auto latest = latest_.find(name);
  if (latest != latest_.end() && latest->second == one) latest_.erase(latest);  // who asks later wants to know what is then
  return one->found;
}

bool LookUps::is_of_use(const LookUp& one) const {
  return !one.ended || (one.found && clock_.now() - one.ended_at <= late_answer_age_max);
}

void LookUps::begin(const std::shared_ptr<LookUp>& one, const Endpoint& endpoint) {
  auto work = [one, endpoint, ask = ask_, ended = ended_] {
    one->found = ask(endpoint);
    const std::lock_guard guard{ended->lock};
    ended->look_ups.push_back(one);
    const std::uint64_t count = 1;
    if (ended->wake) (void)!::write(ended->wake.get(), &count, sizeof count);
  };
  // It takes no signals: those are the main thread's.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  try {
    std::thread{std::move(work)}.detach();
  } catch (const std::system_error&) {  // there are too many
    one->found = std::unexpected{IoError::name_not_resolved};
    end(*one);
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void LookUps::end(LookUp& one) {
  one.ended = true;
  one.ended_at = clock_.now();
  for (const FiberId fiber : one.waiting) scheduler_.unpark(fiber);
}

void LookUps::collect() {
  std::uint64_t count = 0;
  (void)!::read(ended_->wake.get(), &count, sizeof count);
  std::vector<std::shared_ptr<LookUp>> look_ups;
  {
    const std::lock_guard guard{ended_->lock};
    look_ups.swap(ended_->look_ups);
  }
  for (const auto& one : look_ups) end(*one);
}

}  // namespace squall::runtime
