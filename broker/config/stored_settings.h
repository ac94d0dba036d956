// Dynamic settings (KIP-226), as the cluster's metadata stores them.
//
// Precedence, highest first: the topic, this broker, the default of all brokers, server.properties, the built-in default.
// Apache Kafka and ZooKeeper tools write this metadata too, so it may hold unknown keys and invalid values.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "core/runtime/world.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

// The settings stored for this node alone.
[[nodiscard]] const ConfigValues& node_settings(const raft::MetadataImage& image, const BrokerConfig& config);

// The value in force of a dynamic broker key. Invalid stored values are skipped, as in Kafka.
[[nodiscard]] std::optional<std::string> dynamic_value(std::string_view key, const ConfigValues& node,
                                                       const ConfigValues& cluster, const BrokerConfig& config);
[[nodiscard]] std::optional<std::string> dynamic_value(std::string_view key, const raft::MetadataImage& image,
                                                       const BrokerConfig& config);

inline constexpr std::string_view cordoned_dirs_key = "cordoned.log.dirs";
// `config.log_dirs` as server.properties spells them.
[[nodiscard]] std::vector<std::string> written_log_dirs(const BrokerConfig& config);
// The elements of `config.log_dirs` that get no new replicas (KIP-1066).
[[nodiscard]] std::vector<std::string> cordoned_log_dirs(const raft::MetadataImage& image, const BrokerConfig& config);

// Updates the fields of `config` that dynamic settings override. `config.given()` stays as it is.
void apply_connection_limits(const raft::MetadataImage& image, BrokerConfig& config);
// The same for num.network.threads and num.io.threads.
void apply_thread_counts(const raft::MetadataImage& image, BrokerConfig& config);
[[nodiscard]] runtime::ThreadLimits thread_limits(const BrokerConfig& config);

// Why this broker must not start: a stored setting that it cannot honour, and whose loss would cost safety or security.
[[nodiscard]] std::optional<std::string> unsafe_stored_setting(const raft::MetadataImage& image, const BrokerConfig& config);

// Why a stored setting has no effect, or less than it asks for. Empty if it is honoured.
[[nodiscard]] std::optional<std::string> stored_setting_warning(raft::ConfigResource resource, std::string_view key,
                                                                std::string_view value);

}  // namespace squall::broker
