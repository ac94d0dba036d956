// Measures the event loop and the sockets of a LinuxWorld, for its MachineMetrics.
#pragma once

#include <list>

#include "core/base/time.h"
#include "core/runtime/linux/unique_fd.h"
#include "core/runtime/metrics.h"

namespace squall::runtime {

class MachineMeter {
 public:
  explicit MachineMeter(MachineMetrics& machine) : machine_{machine} {}

  // The loop has run its fibers and is about to poll.
  void turn_ended(Instant now);
  // The poll that began at `began` with a timeout of `wait` has returned.
  void woke(Instant began, Duration wait, Instant now);
  // Reads the state of the sockets and the speed of the interfaces.
  void probe_network();

  // Lists a connection's socket while it lives.
  class Socket {
   public:
    Socket(MachineMeter& meter, const UniqueFd& fd) : list_{meter.sockets_}, place_{list_.insert(list_.end(), &fd)} {}
    ~Socket() { list_.erase(place_); }
    Socket(const Socket&) = delete;
    Socket& operator=(const Socket&) = delete;

   private:
    std::list<const UniqueFd*>& list_;
    std::list<const UniqueFd*>::iterator place_;
  };

 private:
  MachineMetrics& machine_;
  std::list<const UniqueFd*> sockets_;
  Instant cpu_read_at_{};
  Duration cpu_time_{};  // of the loop's thread, at `cpu_read_at_`
  bool knows_capacity_ = false;
};

}  // namespace squall::runtime
