// What the files and sockets of a LinuxWorld share.
#pragma once

#include "runtime/linux/clock.h"
#include "runtime/linux/descriptor_budget.h"
#include "runtime/linux/file_cache.h"
#include "runtime/linux/look_ups.h"
#include "runtime/linux/machine_meter.h"
#include "runtime/linux/offload.h"
#include "runtime/linux/reactor.h"
#include "runtime/metrics.h"
#include "runtime/scheduler.h"

namespace squall::runtime {

struct Core {
  explicit Core(std::size_t offload_threads)
      : reactor{scheduler}, offload{scheduler, reactor, offload_threads}, look_ups{scheduler, reactor, clock} {}

  Clock clock;
  Metrics metrics;
  MachineMeter meter{metrics.machine()};
  Scheduler scheduler;
  Reactor reactor;
  Offload offload;
  LookUps look_ups;
  DescriptorBudget descriptors;
  FileCache files{scheduler, offload, descriptors, metrics};

  // Called before each I/O call that may succeed at once: now and then it lets the other fibers run, so that a busy stream
  // does not keep them waiting. May wait.
  void breathe() {
    if (++calls_ < calls_per_breath) return;
    calls_ = 0;
    scheduler.yield();
  }

  // Like `offload.run`, and records the time until the work ended in `histogram`, which belongs to `disk`.
  template <class Work>
  auto run_timed(DiskMetrics& disk, Histogram& histogram, Work work) {
    struct Call {
      DiskMetrics& disk;
      ~Call() { --disk.in_flight; }
    };
    ++disk.in_flight;
    const Call call{disk};
    const Instant began = clock.now();
    Instant ended = began;
    auto result = offload.run([&] {
      auto done = work();
      ended = clock.now();
      return done;
    });
    histogram.observe(ended - began);
    return result;
  }

  // Until then writes to files are helpers' work: the kernel has made one wait, and the reactor with it.
  Instant writes_wait_until{};

 private:
  static constexpr int calls_per_breath = 64;
  int calls_ = 0;
};

}  // namespace squall::runtime
