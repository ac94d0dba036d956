// Formatting: gives a node's empty directories their identity in a cluster, as Kafka's `kafka-storage format` does. A node of a
// cluster does not start without it, so that a lost disk is never taken for a new one; a node that is its own cluster formats
// itself.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/node/start_error.h"
#include "broker/storage/format_options.h"
#include "core/runtime/world.h"
#include "raft/controller/decision.h"

namespace squall::broker {

// May wait. What was formatted, one line each; everything is durable. Refuses, before it changes anything, if a directory is
// formatted already. A directory that has lost its meta.properties keeps its logs.
[[nodiscard]] std::expected<std::vector<std::string>, StartError> format_node(runtime::World& world, const BrokerConfig& config,
                                                                              const FormatOptions& options);

// May wait. The cluster that the directory of the metadata log belongs to; empty if the directory is not formatted.
[[nodiscard]] std::expected<std::string, StartError> formatted_cluster(runtime::World& world, const BrokerConfig& config);

// May wait. Whether a node has run on the directory of the metadata log.
[[nodiscard]] bool has_used_metadata_log(runtime::World& world, const BrokerConfig& config);

// What a new cluster begins with: the levels of its features, eligible leader replicas (KIP-966) among them as in Kafka
// from 4.1.
[[nodiscard]] raft::Records first_records(const BrokerConfig& config);

// A random cluster id.
[[nodiscard]] std::string new_cluster_id(runtime::World& world);

// May wait. Creates `path` and what is missing above it, durably. Returns the error of a failed sync, after which a power
// cut may remove the directory. Other errors show when the directory is used.
[[nodiscard]] runtime::Result<void> create_dirs(runtime::World& world, const std::string& path);

}  // namespace squall::broker
