#include "broker/link/topic_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "broker/config/topic_config.h"
#include "core/base/config_text.h"
#include "core/protocol/messages/describe_configs.h"

namespace squall::broker {
namespace topic_settings {
namespace {

// The destination's defaults for these could delete records that the source still has.
constexpr std::array<std::string_view, 8> always_copied{
    "cleanup.policy",         "delete.retention.ms",   "max.compaction.lag.ms", "max.message.bytes",
    "message.timestamp.type", "min.compaction.lag.ms", "retention.bytes",       "retention.ms"};

SourceSettings from_result(const raft::LinkImage& link,
                           const protocol::DescribeConfigsResponse::DescribeConfigsResult& result) {
  SourceSettings settings;
  for (const auto& entry : result.configs) {
    const bool is_copied = entry.config_source == std::to_underlying(ConfigOrigin::topic) ||
                           std::ranges::find(always_copied, entry.name) != always_copied.end();
    if (is_copied && entry.value && follows_setting(link, entry.name) && !check_topic_config(entry.name, *entry.value)) {
      settings.followed[entry.name] = *entry.value;
    }
    const std::string value = entry.value.value_or("");
    if (entry.name == "min.insync.replicas") settings.min_in_sync = config_text::parse_integer(value).value_or(1);
    if (entry.name == "remote.storage.enable") settings.is_tiered = config_text::parse_boolean(value).value_or(false);
  }
  return settings;
}

std::map<std::string, LinkOutcome<SourceSettings>> read_from(ClusterReader& source, const runtime::Endpoint& broker,
                                                             const raft::LinkImage& link, const std::set<std::string>& topics) {
  std::map<std::string, LinkOutcome<SourceSettings>> settings;
  protocol::DescribeConfigsRequest request;
  for (const std::string& topic : topics) {
    request.resources.push_back({.resource_type = std::to_underlying(raft::ConfigResource::topic),
                                 .resource_name = topic,
                                 .configuration_keys = std::nullopt});
  }
  const auto response = source.call(broker, request);
  if (response) {
    for (const auto& result : response->results) {
      if (!topics.contains(result.resource_name)) continue;
      if (result.error_code == 0) {
        settings.emplace(result.resource_name, from_result(link, result));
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

}  // namespace
}  // namespace topic_settings

// Brokers can have different defaults. Asking them in turn would change the mirror in every pass, and no drain would end.
std::map<std::string, LinkOutcome<SourceSettings>> read_topic_settings(ClusterReader& source, const raft::LinkImage& link,
                                                                       const std::set<std::string>& topics) {
  std::map<NodeId, std::set<std::string>> by_leader;
  for (const std::string& topic : topics) {
    const std::vector<LinkedTopic::Leader>& leaders = source.topics().at(topic).leaders;
    by_leader[leaders.empty() ? no_node : leaders.front().id].insert(topic);
  }
  std::map<std::string, LinkOutcome<SourceSettings>> settings;
  for (const auto& [leader, names] : by_leader) {
    const auto known = source.brokers().find(leader);
    const bool is_reachable = known != source.brokers().end() && source.connect(known->second).has_value();
    settings.merge(topic_settings::read_from(source, is_reachable ? known->second : source.any_broker(), link, names));
  }
  return settings;
}

}  // namespace squall::broker
