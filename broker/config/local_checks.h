// Checks of a dynamic broker setting that need the receiving node's own configuration, which the controller lacks.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/config/config.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

struct SettingChange {
  std::string_view broker;  // its id, or empty for all brokers
  std::string_view key;
  std::string_view value;
  bool appends = false;
  std::string_view listener;  // the one that received the request
};

// The reason to reject the change, or nothing. The controller checks types and ranges.
[[nodiscard]] std::optional<std::string> check_on_node(const SettingChange& change, const raft::MetadataImage& image,
                                                       const BrokerConfig& config);

// The problem with a value of cordoned.log.dirs, or nothing.
[[nodiscard]] std::optional<std::string> check_cordoned_dirs(std::string_view value, const BrokerConfig& config);

}  // namespace squall::broker
