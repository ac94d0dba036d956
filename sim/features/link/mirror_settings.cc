#include "sim/features/link/mirror_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/config/topic_config.h"
#include "core/base/config_text.h"
#include "raft/metadata/links.h"

namespace squall::scenarios {
namespace {

bool is_local_mirror_setting(std::string_view key) {
  return key == "min.insync.replicas" || key == "unclean.leader.election.enable" || key.contains("throttled") ||
         key.starts_with("remote.") || key.starts_with("local.") || key.starts_with("squall.");
}

}  // namespace

std::optional<std::string> find_unfollowed_setting(const Cluster& source, const raft::MetadataImage& destination,
                                                   const std::string& topic) {
  using raft::ConfigResource;
  const auto image = source.newest_image();
  auto link = raft::find_link(destination, raft::find_mirror(destination, topic)->link);
  if (image == nullptr || !link) return std::nullopt;
  const std::vector<std::string> excluded = config_text::parse_list(link->settings["topic.settings.exclude"]);
  const auto is_followed = [&](const std::string& key) {
    return !is_local_mirror_setting(key) && std::ranges::count(excluded, key) == 0;
  };
  const raft::ConfigValues& overrides = image->config_of(ConfigResource::topic, topic);
  const raft::ConfigValues& copies = destination.config_of(ConfigResource::topic, topic);
  // These decide which records a topic holds, so their defaults are copied too.
  std::set<std::string> keys{"cleanup.policy",        "retention.ms",          "retention.bytes",   "delete.retention.ms",
                             "min.compaction.lag.ms", "max.compaction.lag.ms", "max.message.bytes", "message.timestamp.type"};
  for (const auto& [key, value] : overrides) keys.insert(key);
  for (const auto& [key, value] : copies) {
    if (is_followed(key) && !keys.contains(key))
      return fmt::format("the mirror of {} has {}={}, which its source does not set", topic, key, value);
  }
  for (const std::string& key : keys) {
    const broker::TopicConfigKey* const row = broker::find_topic_config_key(key);
    if (row == nullptr || !is_followed(key)) continue;
    std::optional<std::string> wanted;
    // The link asks any broker. A broker's default can be outside the range of the topic setting.
    const auto agrees = [&](const ServerNode& server) {
      if (!server.plan->is_broker || server.config == nullptr) return false;
      wanted = broker::effective_value(*row, overrides, *server.config, image->config_of(ConfigResource::broker, ""),
                                       image->config_of(ConfigResource::broker, std::to_string(server.plan->id.value())))
                   .value;
      return !wanted || broker::check_topic_config(key, *wanted) || (copies.contains(key) && copies.at(key) == *wanted);
    };
    if (std::ranges::none_of(source.servers, agrees))
      return fmt::format("the mirror of {} lacks the setting {}={}", topic, key, wanted.value_or(""));
  }
  return std::nullopt;
}

}  // namespace squall::scenarios
