#include "core/runtime/linux/threads.h"

#include <sched.h>

#include <algorithm>
#include <string>
#include <thread>

namespace squall::runtime {
namespace {

std::size_t allowed_cores() {
  cpu_set_t allowed{};
  if (sched_getaffinity(0, sizeof allowed, &allowed) == 0) return static_cast<std::size_t>(CPU_COUNT(&allowed));
  return std::max(std::thread::hardware_concurrency(), 1U);
}

}  // namespace

DiskQueue::DiskQueue(DiskMetrics& disk, Mailbox& mailbox, const Clock& clock, std::size_t blocking_threads,
                     std::size_t write_threads)
    : metrics{disk},
      blocking{mailbox, clock, "sq-disk-" + std::to_string(disk.index), blocking_threads},
      writes{mailbox, clock, "sq-write-" + std::to_string(disk.index), write_threads} {}

Threads::Threads(Scheduler& scheduler, Reactor& reactor, const Clock& clock, Metrics& metrics, std::size_t disk_threads)
    : clock_{clock},
      metrics_{metrics},
      disk_threads_{disk_threads},
      cores_{allowed_cores()},
      mailbox_{scheduler, reactor},
      network_{mailbox_, clock, "sq-net", usable(limits_.network)},
      jobs_{mailbox_, clock, "sq-job", usable(limits_.io)} {}

std::size_t Threads::usable(std::uint32_t threads) const { return std::clamp<std::size_t>(threads, 1, cores_); }

void Threads::set_limits(ThreadLimits limits) {
  limits_ = limits;
  network_.set_limit(usable(limits.network));
  jobs_.set_limit(usable(limits.io));
  for (const auto& disk : disks_) {
    if (disk) disk->writes.set_limit(usable(limits.io));
  }
}

void Threads::set_cores(std::size_t cores) {
  cores_ = std::max<std::size_t>(cores, 1);
  set_limits(limits_);
}

bool Threads::weigh(Duration estimate) {
  if (limits_.offloading == Offloading::never || !mailbox_.scheduler().current()) return false;
  if (limits_.offloading == Offloading::always || estimate >= OffloadPolicy::longest_inline) return true;
  return cores_ > 1 && policy_.is_loaded(clock_.now(), [this] { return demand(); });
}

Duration Threads::demand() const {
  Duration busy = metrics_.machine().loop_busy + network_.awaited_time() + jobs_.awaited_time();
  for (const auto& disk : disks_) {
    if (disk) busy += disk->writes.awaited_time();
  }
  return busy;
}

DiskQueue& Threads::disk_of(std::string_view path) {
  DiskMetrics& metrics = metrics_.disk_of(path);
  if (metrics.index >= disks_.size()) disks_.resize(metrics.index + 1);
  std::unique_ptr<DiskQueue>& disk = disks_[metrics.index];
  if (!disk) disk = std::make_unique<DiskQueue>(metrics, mailbox_, clock_, disk_threads_, usable(limits_.io));
  return *disk;
}

void Threads::update_metrics() {
  metrics_.machine().network_pool = network_.metrics();
  metrics_.machine().job_pool = jobs_.metrics();
  for (const auto& disk : disks_) {
    if (!disk) continue;
    disk->metrics.disk_pool = disk->blocking.metrics();
    disk->metrics.write_pool = disk->writes.metrics();
  }
}

}  // namespace squall::runtime
