#include "broker/storage/accept_loss.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>

#include "broker/storage/old_format_check.h"
#include "core/log/damage/accepted_losses.h"

namespace squall::broker {
namespace {

std::string describe_loss(const log::TopicPartition& name, const log::Damage& damage) {
  const bool has_end = damage.to != log::unknown_end && damage.to > damage.from;
  return fmt::format("{}: {}, {}\n", log::directory_name(name), to_string(damage.kind),
                     has_end ? fmt::format("within offsets {} to {}", damage.from, damage.to - 1)
                             : fmt::format("from offset {} on", damage.from));
}

}  // namespace

std::expected<std::string, StartError> accept_losses(runtime::World& world, const BrokerConfig& config,
                                                     std::span<const std::string> partitions) {
  const auto failed = [](const std::string& dir, runtime::IoError error) {
    return cannot_start(
        ExitCode::storage_failed,
        fmt::format("{}: {}; check the disk and the permissions, and run accept-loss again", dir, runtime::to_string(error)));
  };
  std::map<std::string, log::DamageList> accepted;
  std::set<std::string> damaged;
  for (const std::string& dir : config.log_dirs) {
    const auto listed = log::read_damage_file(world, fmt::format("{}/{}", dir, log::damage_list_name));
    if (!listed) return failed(dir, listed.error());
    for (const auto& [partition, damage] : *listed) {
      if (!log::is_partition_log(partition)) continue;
      const std::string& name = *damaged.insert(log::directory_name(partition)).first;
      if (partitions.empty() || std::ranges::count(partitions, name) > 0) accepted[dir][partition] = damage;
    }
  }
  if (damaged.empty()) {
    return cannot_start(ExitCode::bad_usage,
                        fmt::format("node {} lists no damaged partition; run accept-loss for the node that logs log-damaged, "
                                    "and start it first if it has not run since the damage",
                                    config.node_id));
  }
  for (const std::string& name : partitions) {
    if (damaged.contains(name)) continue;
    return cannot_start(ExitCode::bad_usage,
                        fmt::format("--partition {}: not damaged on node {}; its damaged partitions are {}", name,
                                    config.node_id, fmt::join(damaged, ", ")));
  }
  for (const auto& [dir, losses] : accepted) {
    for (const auto& [partition, damage] : losses) {
      const auto checked = check_damaged_formats(world, fmt::format("{}/{}", dir, log::directory_name(partition)), damage);
      if (!checked) return std::unexpected(checked.error());
    }
  }
  std::string text;
  for (const auto& [dir, losses] : accepted) {
    if (const auto added = log::add_accepted_losses(world, dir, losses); !added) return failed(dir, added.error());
    for (const auto& [partition, damage] : losses) text += describe_loss(partition, damage);
  }
  return text +
         "accepted; where it leads, the node keeps all intact records, logs records-lost for the rest, and brings the "
         "partition online\n";
}

}  // namespace squall::broker
