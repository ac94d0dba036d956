// `meta.properties` of a log directory: whose it is. Version 1 names the node and the directory (KIP-631, KIP-858); version 0
// has broker.id instead of node.id and is for ZooKeeper mode. See docs/reference/formats/meta-properties.md. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "core/base/types.h"
#include "core/base/uuid.h"

namespace squall::log {

inline constexpr std::string_view meta_properties_name = "meta.properties";

inline constexpr std::string_view lost_meta_properties_text =
    "contains logs but no meta.properties; restore that file from a backup, or run `squall-broker format --ignore-formatted` "
    "with this node's configuration and its cluster id, which keeps the logs";

struct MetaProperties {
  std::int32_t version = 1;
  std::string cluster_id;
  NodeId node_id = no_node;
  Uuid directory_id;  // zero: not set yet
  bool operator==(const MetaProperties&) const = default;
};

[[nodiscard]] std::string to_text(const MetaProperties& properties);
// Or what is wrong, in words for an operator.
[[nodiscard]] std::expected<MetaProperties, std::string> parse_meta_properties(std::string_view text);

}  // namespace squall::log
