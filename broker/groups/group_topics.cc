#include "broker/groups/group_topics.h"

#include <re2/re2.h>

#include "broker/groups/core/coordinator_key.h"
#include "broker/node/metadata_image.h"
#include "raft/metadata/staged_copy.h"

namespace squall::broker {

std::optional<GroupTopics::Topic> MetadataTopics::find(std::string_view name) const {
  const MetadataImage::Topic topic = metadata_.image().find(name);
  if (topic == nullptr) return std::nullopt;
  return Topic{topic->id, static_cast<std::int32_t>(topic->partitions.size())};
}

std::optional<std::string> MetadataTopics::name_of(Uuid id) const {
  const MetadataImage::Topic topic = metadata_.image().find(id);
  return topic == nullptr ? std::nullopt : std::optional{topic->name};
}

bool MetadataTopics::had_id(std::string_view name, Uuid id) const {
  const ConfigValues& settings = metadata_.image().config_of(ConfigResource::topic, name);
  const auto ids = settings.find(raft::earlier_topic_ids_key);
  return ids != settings.end() && ids->second.contains(id.to_string());
}

std::expected<std::set<std::string>, std::string> MetadataTopics::matching(const std::string& regex) const {
  const re2::RE2 expression{regex, re2::RE2::Quiet};
  if (!expression.ok()) return std::unexpected("SubscribedTopicRegex is not valid: " + expression.error());
  std::set<std::string> names;
  for (const auto& [name, topic] : metadata_.image().topics) {
    if (name != offsets_topic_name && !raft::is_staged_copy_name(name) && re2::RE2::FullMatch(name, expression))
      names.insert(name);
  }
  return names;
}

std::optional<Duration> MetadataTopics::group_setting(std::string_view group, std::string_view key) const {
  const ConfigValues& values = metadata_.image().config_of(ConfigResource::group, group);
  const auto at = values.find(key);
  if (at == values.end() || check_value(find_group_config_key(key)->key, at->second)) return std::nullopt;
  return std::chrono::milliseconds{parse_integer(at->second).value_or(0)};
}

}  // namespace squall::broker
