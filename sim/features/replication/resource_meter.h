// Measures each broker's peak use of its processor, disks and network interface, and the size of its producer state. Needs an
// inspector.
#pragma once

#include <deque>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/targets/node_inspector.h"
#include "sim/verdict/impact/cluster_impact.h"
#include "sim/verdict/series.h"

namespace squall::scenarios {

// In real units, also in a scaled run.
[[nodiscard]] ProducerStateSize real_producer_state(const Cluster& cluster, const ServerInspector& process);

// The load of one device over a sliding window. Work that is queued at once counts as the device gets through it, so the load
// never exceeds the device's capacity.
class DeviceLoad {
 public:
  static constexpr Duration window = std::chrono::seconds{10};

  DeviceLoad(const MachineWork::Device& given, Instant now) : done_{{now, given}} {}
  void sample(const MachineWork::Device& given, Instant now);

  // The mean over the window, or over `least` while the samples span less than that.
  [[nodiscard]] std::int64_t bytes_per_second(Duration least) const;
  [[nodiscard]] std::int64_t busy_share(Duration least) const;

 private:
  struct Sample {
    Instant at;
    MachineWork::Device work;
  };
  std::deque<Sample> done_;  // never empty
};

class ResourceMeter {
 public:
  explicit ResourceMeter(const Cluster& cluster);

  // Returns whether a measurement was due.
  bool sample(SeriesSet& series);
  // The last measurement.
  void finish();
  [[nodiscard]] const std::vector<ResourcePeaks>& peaks() const { return peaks_; }

 private:
  struct Broker {
    NodeIndex node;
    DeviceLoad network_in;
    DeviceLoad network_out;
    DeviceLoad cpu;
    Duration cpu_busy{};       // of all its processes
    Duration cpu_last_seen{};  // of its present one
    std::vector<DeviceLoad> disks{};
    std::vector<DeviceLoad> disks_busy{};
  };
  void measure_load(Duration least);
  void measure_sizes();

  const Cluster& cluster_;
  Instant begun_;
  Instant next_load_;
  Instant next_sizes_;
  std::vector<Broker> brokers_;
  std::vector<ResourcePeaks> peaks_;  // in the same order
  ResourcePeaks latest_;              // the highest of any broker at the last measurement
};

}  // namespace squall::scenarios
