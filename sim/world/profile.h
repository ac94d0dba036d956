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

struct DiskProfile {
  std::uint64_t iops = 0;                    // requests a second that the device completes
  std::uint64_t read_bytes_per_second = 0;   // sequential
  std::uint64_t write_bytes_per_second = 0;  // sequential
  Duration latency{};                        // of one request, beside its turn in the queue
  Duration sync_latency{};                   // of a cache flush
  std::uint64_t capacity_bytes = 0;
};

struct NetworkProfile {
  std::uint64_t bytes_per_second = 0;  // each way; shared by all connections of the node
  Duration latency{};                  // one way, between two nodes
  Duration jitter{};                   // mean of the exponential part on top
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
};

// "nvme-10g", "cloud-ssd", "hdd-1g", "laptop"; and two that price what decides failovers: "squall" as measured, "kafka-jvm" as
// published of Kafka.
[[nodiscard]] std::span<const HardwareProfile> all_profiles();
// Null when there is none of that name.
[[nodiscard]] const HardwareProfile* profile_named(std::string_view name);
// nvme-10g
[[nodiscard]] const HardwareProfile& default_profile();

}  // namespace squall::sim
