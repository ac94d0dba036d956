// Look-ups of names. The resolver blocks, for many seconds where a name server is silent, so each look-up has a thread of its
// own: neither the disk nor other names nor the end of the process wait for it.
//
// A look-up goes on when nobody waits for it any more, and is not begun anew meanwhile: where it takes longer than anybody's
// patience, because the first server of resolv.conf is down say, a later try finds what came of it.
#pragma once

#include <sys/socket.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "core/runtime/io.h"
#include "core/runtime/linux/clock.h"
#include "core/runtime/linux/reactor.h"

namespace squall::runtime {

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t length = 0;

  [[nodiscard]] const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  [[nodiscard]] sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
  [[nodiscard]] int family() const { return storage.ss_family; }
};

// getaddrinfo(3) with these flags. Blocks, but not with AI_NUMERICHOST.
Result<std::vector<SocketAddress>> look_up(const Endpoint& endpoint, int flags = 0);

class LookUps {
 public:
  using Ask = std::function<Result<std::vector<SocketAddress>>(const Endpoint&)>;  // called on other threads

  LookUps(
      Scheduler& scheduler, Reactor& reactor, const Clock& clock,
      Ask ask = [](const Endpoint& endpoint) { return look_up(endpoint); });
  ~LookUps();
  LookUps(const LookUps&) = delete;
  LookUps& operator=(const LookUps&) = delete;

  // May wait, until `deadline` at most.
  Result<std::vector<SocketAddress>> find(const Endpoint& endpoint, Instant deadline);

 private:
  struct LookUp {
    Result<std::vector<SocketAddress>> found;  // its thread's until it has ended
    bool ended = false;
    Instant ended_at{};
    std::vector<FiberId> waiting;
  };
  // What the threads share with the reactor, and may outlive it with.
  struct Ended {
    std::mutex lock;
    std::vector<std::shared_ptr<LookUp>> look_ups;
    UniqueFd wake;
  };
  void begin(const std::shared_ptr<LookUp>& one, const Endpoint& endpoint);
  void end(LookUp& one);
  void collect();
  [[nodiscard]] bool is_of_use(const LookUp& one) const;

  Scheduler& scheduler_;
  const Clock& clock_;
  Ask ask_;
  std::shared_ptr<Ended> ended_;
  Watch watch_;
  std::map<std::string, std::shared_ptr<LookUp>> latest_;  // by endpoint, until somebody has taken the answer
};

}  // namespace squall::runtime
