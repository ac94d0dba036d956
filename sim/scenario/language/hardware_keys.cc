#include "sim/scenario/language/hardware_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

struct HardwareTable {
  std::string_view path;
  std::string_view summary;
  std::string_view heading;
  [[nodiscard]] std::string_view name() const { return path.substr(path.find('.') + 1); }
};

constexpr auto hardware_tables = std::to_array<HardwareTable>({
    {"cluster.disk", R"(the speed of each disk, such as disk.bandwidth = "250MB/s" or disk.volume = "gp2")",
     "[cluster.disk]: each disk of a server. The defaults are the profile's"},
    {"cluster.all_disks", "a cloud instance's limits for all its disks together",
     "[cluster.all_disks]: a cloud instance's limits for all its disks together. By default there are none"},
    {"cluster.network", R"(the speed of the network, such as network.bandwidth = "25Gbps")",
     "[cluster.network]: the network. The defaults are the profile's"},
    {"cluster.vm", R"(Linux's write-back settings, such as vm.dirty_ratio = "60%")",
     "[cluster.vm]: Linux's write-back settings"},
});

struct HardwareKey {
  std::string_view table;
  std::string_view name;
  ValueType type;
  std::string_view help;
  std::function<void(const Value&)> set;
  [[nodiscard]] std::string path() const { return fmt::format("{}.{}", table, name); }
};

template <class... Members>
std::function<void(const Value&)> sets_members(Members&... members) {
  return [&members...](const Value& value) { ((members = static_cast<Members>(value.least())), ...); };
}

void add_burst_keys(std::vector<HardwareKey>& keys, std::string_view table, sim::BurstProfile& bytes, sim::BurstProfile& io) {
  keys.insert(
      keys.end(),
      {
          {table, "burst_bandwidth", schema::bytes_per_second(1000), "bytes per second while there are `credits`",
           sets_members(bytes.per_second)},
          {table, "credits", schema::bytes(1),
           "size of the bucket in bytes. Each byte takes a credit, and `bandwidth` refills it", sets_members(bytes.credits)},
          {table, "burst_iops", schema::count(1, 1'000'000'000), "operations per second while there are `io_credits`",
           sets_members(io.per_second)},
          {table, "io_credits", schema::count(1), "size of the bucket in operations. `iops` refills it",
           sets_members(io.credits)},
          {table, "initial_credits", schema::probability(), "how full the buckets are at the start (default: 100%)",
           sets_members(bytes.initial_ppm, io.initial_ppm)},
      });
}

// In the order in which they apply. The rows point into `profile`.
std::vector<HardwareKey> hardware_keys(sim::HardwareProfile& profile) {
  using std::chrono::milliseconds;
  sim::DiskProfile& disk = profile.disk;
  sim::VmProfile& vm = profile.vm;
  const ValueType bandwidth = schema::bytes_per_second(1000);
  const ValueType iops = schema::count(1, 1'000'000'000);
  std::vector<HardwareKey> keys{
      {"disk", "volume_size", schema::bytes(1 << 20), "the size that decides the limits of `volume` (default: `disk_size`)",
       sets_members(disk.capacity_bytes)},
      {"disk", "volume", schema::one_of(sim::volume_types),
       "an EBS volume: gp2, gp3, st1 or sc1. The other keys override its values",
       [&disk](const Value& type) { disk = sim::cloud_volume(type.to_string(), disk.capacity_bytes); }},
      {"disk", "bandwidth", bandwidth, "bytes per second, shared by reads and writes",
       sets_members(disk.read_bytes_per_second, disk.write_bytes_per_second)},
      {"disk", "read_bandwidth", bandwidth, "bytes per second of reads, if that differs",
       sets_members(disk.read_bytes_per_second)},
      {"disk", "iops", iops, "operations per second", sets_members(disk.iops)},
      {"disk", "io_size", schema::bytes(4096, 64 << 20), "the largest operation. Adjacent requests merge up to this size",
       sets_members(disk.io_bytes)},
      {"disk", "latency", schema::duration({}, milliseconds{10'000}),
       "latency of a read or write; `costs.disk_sync` is that of a flush", sets_members(disk.latency)},
      {"disk", "read_ahead", schema::bytes(0, 64 << 20), "Linux's read-ahead window", sets_members(disk.read_ahead_bytes)},
      {"disk", "write_queue", schema::count(1, 65'536),
       "write-back operations in flight (default: 16, and 2 while there are reads)", sets_members(disk.write_queue_depth)},
      {"all_disks", "bandwidth", bandwidth, "bytes per second", sets_members(profile.all_disks.bytes_per_second)},
      {"all_disks", "iops", iops, "operations per second", sets_members(profile.all_disks.iops)},
      {"network", "bandwidth", bandwidth,
       "bytes per second of each server, in each direction. Clients have at least the profile's",
       sets_members(profile.network.bytes_per_second)},
      {"network", "latency", schema::duration(std::chrono::microseconds{1}, milliseconds{10'000}),
       "one-way latency between any two nodes", sets_members(profile.network.latency)},
      {"network", "jitter", schema::duration({}, milliseconds{10'000}), "mean of the random latency on top",
       sets_members(profile.network.jitter)},
      {"network", "socket_buffer_max", schema::bytes(4096, INT32_MAX),
       "net.core.rmem_max and wmem_max, which cap the socket buffer settings (default: 4MiB)",
       sets_members(profile.network.socket_buffer_max)},
      {"vm", "dirty_background_ratio", schema::probability(),
       "write-back starts when this share of `page_cache` is dirty (default: 10%)", sets_members(vm.background_ppm)},
      {"vm", "dirty_background_bytes", schema::bytes(4096, std::int64_t{1} << 50), "replaces `dirty_background_ratio`",
       sets_members(vm.background_bytes)},
      {"vm", "dirty_ratio", schema::probability(),
       "writers stop at this share, and slow down from halfway between the two (default: 20%)", sets_members(vm.dirty_ppm)},
      {"vm", "dirty_bytes", schema::bytes(8192, std::int64_t{1} << 50), "replaces `dirty_ratio`", sets_members(vm.dirty_bytes)},
      {"vm", "dirty_expire", schema::duration(), "a file is written back once it has been dirty for this long (default: 30s)",
       sets_members(vm.expire)},
      {"vm", "dirty_writeback", schema::duration(milliseconds{10}), "interval of the search for such files (default: 5s)",
       sets_members(vm.interval)},
      {"vm", "max_map_count", schema::count(2), "a broker exits if it has more than half as many segments (default: no limit)",
       sets_members(vm.max_map_count)},
  };
  add_burst_keys(keys, "disk", disk.byte_burst, disk.io_burst);
  add_burst_keys(keys, "all_disks", profile.all_disks.byte_burst, profile.all_disks.io_burst);
  return keys;
}

const Value* hardware_setting(const ClusterSpec& spec, const HardwareKey& key) {
  const auto found = std::ranges::find(spec.hardware_settings, key.path(), &ConfigEntries::value_type::first);
  return found == spec.hardware_settings.end() ? nullptr : &found->second;
}

void validate_bursts(Section& section, std::string_view table, const sim::HardwareProfile& profile) {
  struct Bucket {
    std::string_view table, baseline_key, burst_key, credits_key;
    std::uint64_t baseline;
    sim::BurstProfile burst;
  };
  bool has_credits = false;
  for (const Bucket& one : std::to_array<Bucket>({
           {"disk", "bandwidth", "burst_bandwidth", "credits", profile.disk.write_bytes_per_second, profile.disk.byte_burst},
           {"disk", "iops", "burst_iops", "io_credits", profile.disk.iops, profile.disk.io_burst},
           {"all_disks", "bandwidth", "burst_bandwidth", "credits", profile.all_disks.bytes_per_second,
            profile.all_disks.byte_burst},
           {"all_disks", "iops", "burst_iops", "io_credits", profile.all_disks.iops, profile.all_disks.io_burst},
       })) {
    if (one.table != table) continue;
    has_credits = has_credits || one.burst.credits > 0;
    if (one.burst.credits > 0 && one.burst.per_second == 0) {
      section.fail(one.credits_key, fmt::format("needs `{}`, the rate while there are credits", one.burst_key));
    } else if (one.burst.per_second > 0 && one.burst.credits == 0) {
      section.fail(one.burst_key, fmt::format("needs `{}`, the size of the bucket", one.credits_key));
    } else if (section.has(one.burst_key) && (one.baseline == 0 || one.burst.per_second <= one.baseline)) {
      section.fail(one.burst_key, fmt::format("needs a lower `{}`, the rate without credits", one.baseline_key));
    }
  }
  if (!has_credits && section.raw().contains("initial_credits"))
    section.fail("initial_credits", "has no effect without burst credits; set `credits` and `burst_bandwidth`, or remove it");
}

// The values are fixed, as costs are. They override those of a profile file.
void read_hardware_table(Section& owner, std::string_view name, ClusterSpec& spec) {
  const toml::table* table = owner.table(name);
  if (table == nullptr) return;
  Section section{*table, owner.path_of(name), owner.errors()};
  sim::HardwareProfile unused;
  for (const HardwareKey& key : hardware_keys(unused)) {
    const auto value = key.table == name ? section.fixed(key.name, key.type) : std::nullopt;
    if (!value) continue;
    std::erase_if(spec.hardware_settings, [&](const auto& inherited) { return inherited.first == key.path(); });
    spec.hardware_settings.emplace_back(key.path(), *value);
  }
  std::ranges::sort(spec.hardware_settings, {}, &ConfigEntries::value_type::first);
  if (section.finish()) validate_bursts(section, name, configured_profile(spec));
}

void write_hardware_table(Table& out, std::string_view name, const ClusterSpec& spec) {
  Table table;
  for (const auto& [path, value] : spec.hardware_settings) {
    if (path.starts_with(fmt::format("{}.", name))) schema::write_value(table, path.substr(name.size() + 1), value);
  }
  if (!table.empty()) out.table(name, table);
}

}  // namespace

void add_hardware_keys(schema::Keys& keys, ClusterSpec& spec) {
  for (const HardwareTable& table : hardware_tables) {
    keys.add(table.name(), "", table.summary)
        .reads([&spec](Section& in, std::string_view name) { read_hardware_table(in, name, spec); })
        .writes([&spec](Table& out, std::string_view name) { write_hardware_table(out, name, spec); });
  }
}

void describe_hardware_keys(std::vector<KeyTable>& tables) {
  sim::HardwareProfile unused;
  for (const HardwareTable& table : hardware_tables) {
    tables.push_back({table.path, table.heading, {}});
    for (const HardwareKey& key : hardware_keys(unused)) {
      if (key.table == table.name()) tables.back().keys.push_back({key.name, "", key.help});
    }
  }
}

sim::HardwareProfile configured_profile(const ClusterSpec& cluster) {
  sim::HardwareProfile profile = *sim::profile_named(cluster.hardware);
  cluster.limits.apply_to(profile);
  if (cluster.hardware_settings.empty()) return profile;
  if (cluster.disk_size) profile.disk.capacity_bytes = static_cast<std::uint64_t>(cluster.disk_size->least());
  for (const HardwareKey& key : hardware_keys(profile)) {
    if (const Value* value = hardware_setting(cluster, key)) key.set(*value);
  }
  return profile;
}

}  // namespace squall::scenarios
