#include "sim/targets/sim/hardware.h"

#include <algorithm>

#include "sim/scenario/language/hardware_keys.h"
#include "sim/world/prices.h"

namespace squall::scenarios {
namespace {

std::int64_t cold_read_rate(const sim::HardwareProfile& profile) {
  constexpr std::uint64_t second_us = 1'000'000;
  const sim::DiskProfile& disk = profile.disk;
  const auto lower = [](std::uint64_t own, std::uint64_t all) {
    return std::max<std::uint64_t>(1, all == 0 ? own : std::min(own, all));
  };
  const std::uint64_t bytes = std::max<std::uint64_t>(4096, std::min(disk.read_ahead_bytes, disk.io_bytes));
  const std::uint64_t operation_us = 1 + static_cast<std::uint64_t>(disk.latency / std::chrono::microseconds{1}) +
                                     second_us / lower(disk.iops, profile.all_disks.iops) +
                                     second_us * (disk.charges_whole_io ? disk.io_bytes : bytes) /
                                         lower(disk.read_bytes_per_second, profile.all_disks.bytes_per_second);
  return static_cast<std::int64_t>(1 + second_us * bytes / operation_us);
}

}  // namespace

sim::HardwareProfile hardware_of(const ClusterSpec& cluster) {
  sim::HardwareProfile profile = configured_profile(cluster);
  // A calibrated file has `costs.network_hop`, which must not hide the scenario's latency.
  const bool states_latency =
      std::ranges::count(cluster.hardware_settings, "network.latency", &ConfigEntries::value_type::first) > 0;
  for (const auto& [name, price] : cluster.costs) {
    if (!states_latency || name != "network_hop") sim::set_price(profile, *sim::price_named(name), Duration{price.least()});
  }
  cluster.limits.apply_quota_to(profile);
  return profile;
}

HardwareCosts costs_of(const ClusterSpec& cluster) {
  using enum runtime::Cost;
  const sim::HardwareProfile profile = hardware_of(cluster);
  // On shared cores, all servers may be busy at once.
  const auto servers = static_cast<std::uint64_t>(cluster.brokers + cluster.controllers + cluster.ensemble);
  const auto cores = static_cast<std::uint64_t>(cluster.shared_cores);
  const std::uint64_t slowdown = cores == 0 ? 1 : (servers + cores - 1) / cores;
  const auto picoseconds = [&](runtime::Cost cost) { return profile.price_ps[static_cast<std::size_t>(cost)] * slowdown; };
  const auto price = [&](runtime::Cost cost) { return Duration{static_cast<std::int64_t>(picoseconds(cost) / 1'000)}; };
  const Duration disk_request =
      Duration{std::chrono::seconds{1}} / static_cast<std::int64_t>(std::max<std::uint64_t>(profile.disk.iops, 1));
  const std::uint64_t byte_ps = picoseconds(checksummed_byte) + picoseconds(compressed_byte) + picoseconds(decompressed_byte);
  const std::uint64_t bytes_per_second = std::min<std::uint64_t>(
      {profile.network.bytes_per_second, profile.disk.write_bytes_per_second, 1'000'000'000'000 / (byte_ps + 1)});
  return {.round_trip = 2 * (profile.network.latency + 4 * profile.network.jitter),
          .disk_sync = std::max(profile.disk.latency, disk_request) + profile.disk.sync_latency,
          .cpu_request = price(request) + price(partition) + price(ensemble_message),
          .cpu_partition = price(connection) + 4 * (price(metadata_record) + price(told_partition) + price(znode_answer)) +
                           price(replica_role) + price(opened_log) + price(role_update),
          .cpu_record = price(record),
          .bytes_per_second = static_cast<std::int64_t>(std::max<std::uint64_t>(bytes_per_second, 1)),
          .cold_bytes_per_second = cold_read_rate(profile)};
}

}  // namespace squall::scenarios
