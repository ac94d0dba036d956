#include "sim/world/thread_pools.h"

#include <algorithm>

#include "sim/world/node_world.h"
#include "sim/world/simulation.h"

namespace squall::sim {

using runtime::Offloading;
using runtime::OffloadPolicy;

std::uint32_t ThreadPools::io_threads() const {
  return std::max(std::min(limits_.io, world_.node().options().profile.job_cores), std::uint32_t{1});
}

bool ThreadPools::weigh(Duration estimate) {
  Node& node = world_.node();
  if (limits_.offloading == Offloading::never || node.options().profile.job_cores == 0) return false;
  if (world_.dead() || world_.scheduler().running() == nullptr) return false;
  if (offloads_everything() || estimate >= OffloadPolicy::longest_inline) return true;
  const Instant now = world_.scheduler().now();
  return policy_.is_loaded(now, [&] { return node.cores().busy_time(now) + world_.metrics().machine().job_pool.busy; });
}

bool ThreadPools::offloads_write(const runtime::DiskMetrics& disk, std::uint64_t bytes) {
  if (world_.node().options().profile.helper_threads == 0) return false;
  return world_.scheduler().now() < of(disk).slow_until ||
         OffloadPolicy::isolates_writes(limits_, world_.metrics().disks().size()) ||
         should_offload(OffloadPolicy::copy_time(bytes));
}

DiskPools& ThreadPools::of(const runtime::DiskMetrics& disk) {
  if (disk.index >= disks_.size()) disks_.resize(disk.index + 1);
  if (!disks_[disk.index]) disks_[disk.index] = std::make_unique<DiskPools>();
  return *disks_[disk.index];
}

void ThreadPools::wait_until(Instant until) {
  while (world_.scheduler().now() < until) world_.wait_uncancelled(until);
}

void ThreadPools::run(runtime::Job& job) {
  constexpr std::uint64_t wake_up_ns_min = 2'000;
  constexpr std::uint64_t wake_up_ns_spread = 18'000;
  world_.settle();
  Node& node = world_.node();
  runtime::PoolMetrics& metrics = world_.metrics().machine().job_pool;
  const Instant submitted = world_.scheduler().now();
  ++metrics.pending;
  const std::uint64_t wake_up_ns = wake_up_ns_min + world_.io_random().below(wake_up_ns_spread);
  wait_until(submitted + Duration{static_cast<std::int64_t>(wake_up_ns)});

  runtime::JobCosts costs;
  job.run(costs);
  std::uint64_t work_ps = 0;
  costs.for_each([&](runtime::Cost cost, std::uint64_t count) { work_ps += node.price_ps(cost) * count; });
  costs.for_each([&](runtime::Cost cost, std::uint64_t count) {
    if (cost == runtime::Cost::record) world_.scheduler().work().parsed_records += count;
  });
  node.simulation().hit(node.cpu_faults());
  const Duration work{std::max<std::int64_t>(static_cast<std::int64_t>(work_ps / 1000), 1)};
  if (!job_cores_ || metrics.threads != io_threads()) job_cores_.emplace(io_threads(), node.options().shared_cores);
  metrics.threads = io_threads();
  const Instant done = job_cores_->occupy(world_.scheduler().now(), work);
  world_.count_usage(Usage::threads, static_cast<std::uint64_t>(work.count()));
  wait_until(done);
  --metrics.pending;
  ++metrics.tasks;
  metrics.busy += work;
  metrics.queued += done - submitted - work;
}

}  // namespace squall::sim
