// The thread pools of a simulated process, as in core/runtime/linux/threads.h: job threads, and two pools for each directory.
//
// Copies to and from sockets cost no CPU time in the simulator, so there is no network pool. Any socket call may yield instead.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "core/runtime/job.h"
#include "core/runtime/offload_policy.h"
#include "sim/world/blocking_call.h"
#include "sim/world/cpu.h"

namespace squall::sim {

class NodeWorld;

struct DiskPools {
  HelperThreads blocking;
  HelperThreads writes;
  Instant slow_until;  // after a slow write, as in core/runtime/linux/file.cc
};

class ThreadPools {
 public:
  explicit ThreadPools(NodeWorld& world) : world_{world} {}

  void set_limits(runtime::ThreadLimits limits) { limits_ = limits; }
  [[nodiscard]] bool offloads_everything() const { return limits_.offloading == runtime::Offloading::always; }
  [[nodiscard]] bool should_offload(Duration estimate) {
    return (estimate >= runtime::OffloadPolicy::shortest || offloads_everything()) && weigh(estimate);
  }
  [[nodiscard]] bool offloads_write(const runtime::DiskMetrics& disk, std::uint64_t bytes);
  // The size of the job pool, and of each write pool.
  [[nodiscard]] std::uint32_t io_threads() const;

  // The reference is valid as long as this object.
  [[nodiscard]] DiskPools& of(const runtime::DiskMetrics& disk);
  // May wait. Other fibers run both before and after `job`, and the seed decides for how long. A cancellation stays pending.
  void run(runtime::Job& job);

 private:
  [[nodiscard]] bool weigh(Duration estimate);
  void wait_until(Instant until);

  NodeWorld& world_;
  runtime::ThreadLimits limits_;
  runtime::OffloadPolicy policy_;
  std::optional<VirtualCores> job_cores_;          // from the first job on
  std::vector<std::unique_ptr<DiskPools>> disks_;  // by `DiskMetrics::index`
};

}  // namespace squall::sim
