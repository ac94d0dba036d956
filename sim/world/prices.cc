#include "sim/world/prices.h"

#include <algorithm>
#include <array>

namespace squall::sim {
namespace {

constexpr std::uint64_t kib_of_price = 1024;
constexpr std::uint64_t second_ns = 1'000'000'000;

constexpr std::array prices{
    PriceInfo{"request", "decoding, dispatching and responding to one request"},
    PriceInfo{"partition", "one partition in a Produce, Fetch or ListOffsets request"},
    PriceInfo{"record", "validating one record before it is appended"},
    PriceInfo{"checksummed_kib", "checksumming 1 KiB"},
    PriceInfo{"compressed_kib", "compressing 1 KiB"},
    PriceInfo{"decompressed_kib", "decompressing to 1 KiB"},
    PriceInfo{"connection", "opening or accepting one connection"},
    PriceInfo{"metadata_record", "one metadata record, on each controller and each node that builds a metadata image"},
    PriceInfo{"replica_role", "one replica that becomes leader or follower in a new epoch"},
    PriceInfo{"opened_log", "creating a partition's log files, or opening them at startup"},
    PriceInfo{"told_partition", "one partition in LeaderAndIsr, UpdateMetadata or StopReplica, on both controller and broker"},
    PriceInfo{"znode_answer", "one ZooKeeper response that the controller processes"},
    PriceInfo{"ensemble_message", "one request or proposal on a ZooKeeper server"},
    PriceInfo{"role_update", "one metadata change that makes a broker the leader of partitions, whatever their number"},
    PriceInfo{"disk_sync", "latency of one disk flush"},
    PriceInfo{"disk_turn", "time for which one request blocks the disk (1 / IOPS)"},
    PriceInfo{"network_hop", "one-way latency between two nodes"},
};
constexpr std::size_t sync_price = runtime::cost_count;
constexpr std::size_t turn_price = runtime::cost_count + 1;
static_assert(prices.size() == runtime::cost_count + 3);

constexpr std::uint64_t units_of(std::size_t price) {
  using enum runtime::Cost;
  const bool is_of_bytes =
      price == price_at(checksummed_byte) || price == price_at(compressed_byte) || price == price_at(decompressed_byte);
  return is_of_bytes ? kib_of_price : 1;
}

}  // namespace

std::span<const PriceInfo> all_prices() { return prices; }

std::optional<std::size_t> price_named(std::string_view name) {
  const auto found = std::ranges::find(prices, name, &PriceInfo::name);
  if (found == prices.end()) return std::nullopt;
  return static_cast<std::size_t>(found - prices.begin());
}

Duration price_of(const HardwareProfile& profile, std::size_t price) {
  if (price < runtime::cost_count) {
    const std::uint64_t whole_ps = profile.price_ps[price] * units_of(price);
    return Duration{static_cast<std::int64_t>((whole_ps + 500) / 1000)};
  }
  if (price == sync_price) return profile.disk.sync_latency;
  if (price == turn_price)
    return Duration{static_cast<std::int64_t>(second_ns / std::max<std::uint64_t>(profile.disk.iops, 1))};
  return profile.network.latency;
}

void set_price(HardwareProfile& profile, std::size_t price, Duration value) {
  const auto ns = static_cast<std::uint64_t>(std::max<std::int64_t>(value.count(), 0));
  if (price < runtime::cost_count) {
    profile.price_ps[price] = ns * 1000 / units_of(price);
  } else if (price == sync_price) {
    profile.disk.sync_latency = value;
  } else if (price == turn_price) {
    profile.disk.iops = std::max<std::uint64_t>(second_ns / std::max<std::uint64_t>(ns, 1), 1);
  } else {
    profile.network.latency = value;
  }
}

}  // namespace squall::sim
