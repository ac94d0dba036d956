// The settings that mirrors take from their source topics.
#pragma once

#include <map>
#include <set>
#include <string>

#include "broker/link/cluster_reader.h"
#include "raft/metadata/links.h"

namespace squall::broker {

// May wait. Has an entry for each topic: its overrides, and the source's defaults for the keys that decide which records are
// kept. Keys and values that Squall does not accept are left out.
[[nodiscard]] std::map<std::string, LinkOutcome<raft::ConfigValues>> read_topic_settings(ClusterReader& source,
                                                                                         const raft::LinkImage& link,
                                                                                         const std::set<std::string>& topics);

}  // namespace squall::broker
