// Named hardware: what a virtual machine's disk, network and processor cost.
//
// The figures are typical of the kind of machine, not of a product; a scenario may take a profile and change single values.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "core/base/time.h"
#include "core/runtime/cost.h"
#include "core/runtime/world.h"

namespace squall::sim {

// A bucket of credits. Each byte or operation takes one, and the baseline rate refills it.
struct BurstProfile {
  std::uint64_t per_second = 0;  // while there are credits; 0: no bursts
  std::uint64_t credits = 0;
  std::int64_t initial_ppm = 1'000'000;
};

struct DiskProfile {
  std::uint64_t iops = 0;                    // requests a second that the device completes
  std::uint64_t read_bytes_per_second = 0;   // sequential
  std::uint64_t write_bytes_per_second = 0;  // sequential
  Duration latency{};                        // of one request, beside its turn in the queue
  Duration sync_latency{};                   // of a cache flush
  std::uint64_t capacity_bytes = 0;
  std::uint64_t io_bytes = std::uint64_t{1280} << 10U;  // the largest operation
  std::uint64_t read_ahead_bytes = std::uint64_t{128} << 10U;
  std::uint64_t write_queue_depth = 0;  // write-back operations in flight; 0: fewer while there are reads
  bool charges_whole_io = false;        // a smaller operation uses the bandwidth of `io_bytes`
  BurstProfile byte_burst{};
  BurstProfile io_burst{};
};

inline constexpr std::array<std::string_view, 4> volume_types{"gp2", "gp3", "st1", "sc1"};
// An Amazon EBS volume with its documented limits. The latencies are estimates.
[[nodiscard]] DiskProfile cloud_volume(std::string_view type, std::uint64_t capacity_bytes);

// A cloud instance's limits for all its disks together; 0: none.
struct AllDisksProfile {
  std::uint64_t bytes_per_second = 0;
  std::uint64_t iops = 0;
  BurstProfile byte_burst{};
  BurstProfile io_burst{};
};

// Linux's vm.dirty_* settings. A size that is not 0 replaces its ratio.
struct VmProfile {
  std::uint64_t background_ppm = 100'000;
  std::uint64_t background_bytes = 0;
  std::uint64_t dirty_ppm = 200'000;
  std::uint64_t dirty_bytes = 0;
  Duration expire = std::chrono::seconds{30};
  Duration interval = std::chrono::seconds{5};
  std::uint64_t max_map_count = 0;  // 0: no limit
};

// Invariant: background < hard.
struct DirtyLimits {
  std::uint64_t background = 0;
  std::uint64_t hard = 0;
};
[[nodiscard]] DirtyLimits dirty_limits(const VmProfile& vm, std::uint64_t page_cache_bytes);

struct NetworkProfile {
  std::uint64_t bytes_per_second = 0;  // each way; shared by all connections of the node
  Duration latency{};                  // one way, between two nodes
  Duration jitter{};                   // mean of the exponential part on top
  // net.core.rmem_max and wmem_max: the largest socket buffer that a process can set.
  std::uint64_t socket_buffer_max = std::uint64_t{4} << 20U;
};

struct HardwareProfile {
  std::string_view name;
  // The cores that run fibers. The Linux runtime uses one, however many the machine has.
  std::uint32_t cores = 1;
  // For blocking disk calls (sim/world/blocking_call.h), per directory. 0: each fiber is a thread, as in a JVM, and a slow call
  // blocks only it.
  std::uint32_t helper_threads = 4;
  // Further cores, for jobs (core/runtime/job.h). 0: jobs run on the cores of the fibers.
  std::uint32_t job_cores = 4;
  std::uint64_t page_cache_bytes = 0;
  DiskProfile disk;
  NetworkProfile network;
  std::array<std::uint64_t, runtime::cost_count> price_ps{};  // picoseconds per unit of each runtime::Cost
  AllDisksProfile all_disks{};
  VmProfile vm{};
};

// "nvme-10g", "cloud-ssd", "hdd-1g", "laptop"; and two that price what decides failovers: "squall" as measured, "kafka-jvm" as
// published of Kafka.
[[nodiscard]] std::span<const HardwareProfile> all_profiles();
// Null when there is none of that name.
[[nodiscard]] const HardwareProfile* profile_named(std::string_view name);
// nvme-10g
[[nodiscard]] const HardwareProfile& default_profile();

}  // namespace squall::sim
