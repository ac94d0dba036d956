// Copies the committed offsets of consumer groups from a link's source to the destination.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "broker/config/link_settings.h"
#include "broker/link/cluster_reader.h"

namespace squall::broker {

struct GroupSync {
  ClusterReader& source;
  ClusterReader& destination;
  const LinkFilter& groups;
  // The destination's high watermarks. Only these partitions are copied, and no offset is set above them.
  const std::map<client::TopicPartition, std::int64_t>& mirrored;
  // Fail while a transaction may still change an offset.
  bool require_stable = false;
  // Asked before each commit: whether the topic is still a mirror. Never waits.
  std::function<bool(const std::string& topic)> is_mirrored;
  // Called if a group's members on the destination keep an offset there missing, or below the source's.
  std::function<void(const std::string& topic, const std::string& group)> on_blocked;
};

// May wait. Skips groups that have members on the destination. Copies all that it can, and returns the first error.
[[nodiscard]] LinkOutcome<void> copy_group_offsets(const GroupSync& sync);

}  // namespace squall::broker
