#include "broker/link/topic_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "broker/config/topic_config.h"
#include "protocol/messages/describe_configs.h"

namespace squall::broker {
namespace topic_settings {
namespace {

// The destination's defaults for these could delete records that the source still has.
constexpr std::array<std::string_view, 8> always_copied{
    "cleanup.policy",         "delete.retention.ms",   "max.compaction.lag.ms", "max.message.bytes",
    "message.timestamp.type", "min.compaction.lag.ms", "retention.bytes",       "retention.ms"};

raft::ConfigValues followed(const raft::LinkImage& link,
                            const protocol::DescribeConfigsResponse::DescribeConfigsResult& result) {
  raft::ConfigValues values;
  for (const auto& entry : result.configs) {
    const bool is_copied = entry.config_source == std::to_underlying(ConfigOrigin::topic) ||
                           std::ranges::find(always_copied, entry.name) != always_copied.end();
    if (is_copied && entry.value && follows_setting(link, entry.name) && !check_topic_config(entry.name, *entry.value)) {
      values[entry.name] = *entry.value;
    }
  }
  return values;
}

}  // namespace
}  // namespace topic_settings

std::map<std::string, LinkOutcome<raft::ConfigValues>> read_topic_settings(ClusterReader& source, const raft::LinkImage& link,
                                                                           const std::set<std::string>& topics) {
  std::map<std::string, LinkOutcome<raft::ConfigValues>> settings;
  if (topics.empty()) return settings;
  protocol::DescribeConfigsRequest request;
  for (const std::string& topic : topics) {
    request.resources.push_back({.resource_type = std::to_underlying(raft::ConfigResource::topic),
                                 .resource_name = topic,
                                 .configuration_keys = std::nullopt});
  }
  const auto response = source.call(source.any_broker(), request);
  if (response) {
    for (const auto& result : response->results) {
      if (!topics.contains(result.resource_name)) continue;
      if (result.error_code == 0) {
        settings.emplace(result.resource_name, topic_settings::followed(link, result));
        continue;
      }
      const auto code = protocol::error_from_wire(result.error_code);
      const bool is_denied = code == protocol::ErrorCode::topic_authorization_failed;
      settings.emplace(result.resource_name,
                       std::unexpected(fmt::format("cannot read its settings on the source: {}{}", to_string(code),
                                                   is_denied ? "; grant DescribeConfigs to the link's principal" : "")));
    }
  }
  for (const std::string& topic : topics) {
    settings.emplace(topic, std::unexpected(response ? "the source did not describe its settings" : response.error()));
  }
  return settings;
}

}  // namespace squall::broker
