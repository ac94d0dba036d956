#include "core/runtime/linux/machine_meter.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <utility>

namespace squall::runtime {
namespace {

Duration loop_thread_cpu_time() {
  timespec time{};
  (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds{time.tv_sec} + Duration{time.tv_nsec};
}

// In bytes per second; 0 if no interface reports a speed, as in most virtual machines.
std::uint64_t fastest_interface() {
  std::int64_t megabits_max = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator at{"/sys/class/net", error}, end; !error && at != end; at.increment(error)) {
    std::int64_t megabits = 0;
    // Bridges and veth pairs have no device, and report a speed that means nothing.
    std::error_code ignored;
    if (std::filesystem::exists(at->path() / "device", ignored) && std::ifstream{at->path() / "speed"} >> megabits)
      megabits_max = std::max(megabits_max, megabits);
  }
  return static_cast<std::uint64_t>(megabits_max) * 1'000'000 / 8;
}

}  // namespace

// The part of a long turn that the thread spent off the CPU is a stall. Reading the CPU clock is a system call, so it is done
// only every few milliseconds, and CPU time from just before the turn may be attributed to it.
void MachineMeter::turn_ended(Instant now) {
  constexpr Duration cpu_read_interval = std::chrono::milliseconds{10};
  Duration busy = now - machine_.loop_woke_at.value_or(now);
  if (now - cpu_read_at_ >= cpu_read_interval) {
    const Duration cpu_time = loop_thread_cpu_time();
    const Duration off_cpu = busy - (cpu_time - cpu_time_);
    if (off_cpu >= MachineMetrics::shortest_stall) {
      machine_.stalls.observe(off_cpu);
      busy -= off_cpu;
    }
    cpu_time_ = cpu_time;
    cpu_read_at_ = now;
  }
  machine_.loop_busy += busy;
}

void MachineMeter::woke(Instant began, Duration wait, Instant now) {
  const Duration late = now - began - std::max(wait, Duration{});
  if (late >= MachineMetrics::shortest_stall) machine_.stalls.observe(late);
  machine_.loop_woke_at = now;
}

// Each socket costs two system calls, so a node with many is sampled.
void MachineMeter::probe_network() {
  constexpr std::size_t samples_max = 1000;
  if (!std::exchange(knows_capacity_, true)) machine_.network_capacity = fastest_interface();
  machine_.round_trips.clear();
  machine_.send_queue_bytes = 0;
  const std::size_t stride = sockets_.size() / samples_max + 1;
  std::size_t index = 0;
  for (const UniqueFd* fd : sockets_) {
    if (index++ % stride != 0 || !*fd) continue;
    tcp_info info{};
    socklen_t size = sizeof info;
    if (getsockopt(fd->get(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_state != TCP_ESTABLISHED) continue;
    machine_.round_trips.emplace_back(std::chrono::microseconds{info.tcpi_rtt});
    int queued = 0;
    if (ioctl(fd->get(), SIOCOUTQ, &queued) == 0) machine_.send_queue_bytes += static_cast<std::uint64_t>(queued) * stride;
  }
}

}  // namespace squall::runtime
