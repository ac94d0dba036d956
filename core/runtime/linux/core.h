// What the files and sockets of a LinuxWorld share.
#pragma once

#include "core/runtime/linux/clock.h"
#include "core/runtime/linux/descriptor_budget.h"
#include "core/runtime/linux/file_cache.h"
#include "core/runtime/linux/look_ups.h"
#include "core/runtime/linux/machine_meter.h"
#include "core/runtime/linux/offload.h"
#include "core/runtime/linux/reactor.h"
#include "core/runtime/linux/threads.h"
#include "core/runtime/metrics.h"
#include "core/runtime/scheduler.h"

namespace squall::runtime {

struct Core {
  explicit Core(std::size_t offload_threads)
      : reactor{scheduler}, threads{scheduler, reactor, clock, metrics, offload_threads}, look_ups{scheduler, reactor, clock} {}

  Clock clock;
  Metrics metrics;
  MachineMeter meter{metrics.machine()};
  Scheduler scheduler;
  Reactor reactor;
  Threads threads;
  Offload& offload = threads.disk_of({}).blocking;  // for blocking calls outside the watched directories
  LookUps look_ups;
  DescriptorBudget descriptors;
  FileCache files{scheduler, threads, descriptors, metrics};

  // Called before each I/O call that may succeed at once: now and then it lets the other fibers run, so that a busy stream
  // does not keep them waiting. May wait.
  void breathe() {
    if (++calls_ < calls_per_breath) return;
    calls_ = 0;
    scheduler.yield();
  }

  // Like `pool.run`, and records the time until the work ended in `histogram`, which belongs to `disk`.
  template <class Work>
  auto run_timed(Offload& pool, DiskMetrics& disk, Histogram& histogram, Work work, Duration estimate = Offload::unknown_time,
                 OnCancel on_cancel = OnCancel::throw_after) {
    struct Call {
      DiskMetrics& disk;
      ~Call() { --disk.in_flight; }
    };
    ++disk.in_flight;
    const Call call{disk};
    const Instant began = clock.now();
    Instant ended = began;
    const auto timed = [&] {
      auto done = work();
      ended = clock.now();
      return done;
    };
    auto result = pool.run(timed, estimate, on_cancel);
    histogram.observe(ended - began);
    return result;
  }

 private:
  static constexpr int calls_per_breath = 64;
  int calls_ = 0;
};

}  // namespace squall::runtime
