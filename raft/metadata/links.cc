#include "raft/metadata/links.h"

#include <algorithm>

#include "core/base/config_text.h"
#include "raft/metadata/staged_copy.h"

namespace squall::raft {
namespace {

std::string link_value(const ConfigValues& values, std::string_view key) {
  const auto found = values.find(key);
  return found == values.end() ? std::string{} : found->second;
}

// FNV-1a, and a final mix, so that consecutive broker ids get unrelated weights.
std::uint64_t coordinator_weight(std::string_view link, NodeId broker) {
  std::uint64_t hash = 0xcbf29ce484222325U;
  for (const char letter : link) hash = (hash ^ static_cast<std::uint8_t>(letter)) * 0x100000001b3U;
  hash = (hash ^ static_cast<std::uint64_t>(broker.value())) * 0x9e3779b97f4a7c15U;
  return (hash ^ (hash >> 32U)) * 0xbf58476d1ce4e5b9U;
}

}  // namespace

std::optional<LinkImage> find_link(const MetadataImage& image, std::string_view name) {
  const ConfigValues& stored = image.config_of(link_resource, name);
  if (stored.empty()) return std::nullopt;
  LinkImage link{.name = std::string{name},
                 .state = protocol::link_state_named(link_value(stored, protocol::link_state_key)).value_or(LinkState::paused),
                 .source_cluster_id = link_value(stored, protocol::link_source_cluster_key),
                 .settings = stored};
  for (const std::string_view key : {protocol::link_state_key, protocol::link_source_cluster_key, protocol::link_epoch_key}) {
    link.settings.erase(std::string{key});
  }
  return link;
}

std::vector<std::string> link_names(const MetadataImage& image) {
  std::vector<std::string> names;
  for (auto at = image.configs.lower_bound(MetadataImage::ConfigName{link_resource, ""}); at != image.configs.end(); ++at) {
    if ((*at).first.first != link_resource) break;
    names.push_back((*at).first.second);
  }
  return names;
}

std::int64_t link_epoch(const MetadataImage& image, std::string_view name) {
  return config_text::parse_integer(link_value(image.config_of(link_resource, name), protocol::link_epoch_key)).value_or(-1);
}

bool follows_setting(const LinkImage& link, std::string_view key) {
  if (key == "min.insync.replicas" || key == "unclean.leader.election.enable" || key.ends_with(".throttled.replicas") ||
      key.starts_with("remote.") || key.starts_with("local.retention.") || key.starts_with("squall.")) {
    return false;
  }
  const std::vector<std::string> excluded = config_text::parse_list(link_value(link.settings, "topic.settings.exclude"));
  return std::ranges::find(excluded, key) == excluded.end();
}

// A state that a later release wrote counts as `failed`: the topic stays read-only, and nothing is fetched.
std::optional<MirrorImage> mirror_of(const ConfigValues& topic_settings) {
  if (!topic_settings.contains(protocol::mirror_link_key)) return std::nullopt;
  const auto value = [&](std::string_view key) { return link_value(topic_settings, key); };
  return MirrorImage{.link = value(protocol::mirror_link_key),
                     .source_topic_id = Uuid::parse(value(protocol::mirror_source_topic_key)).value_or(Uuid{}),
                     .state = protocol::mirror_state_named(value(protocol::mirror_state_key)).value_or(MirrorState::failed),
                     .epoch = config_text::parse_integer(value(protocol::mirror_epoch_key)).value_or(0),
                     .reason = value(protocol::mirror_reason_key)};
}

std::optional<MirrorImage> find_mirror(const MetadataImage& image, std::string_view topic) {
  return mirror_of(image.config_of(ConfigResource::topic, topic));
}

bool is_read_only_mirror(const ConfigValues& topic_settings) {
  const auto mirror = mirror_of(topic_settings);
  return mirror && !protocol::is_writable(mirror->state);
}

std::vector<std::string> mirror_topics(const MetadataImage& image, std::string_view link) {
  std::vector<std::string> topics;
  for (const auto& [resource, values] : image.configs) {
    if (resource.first != ConfigResource::topic || values->contains(copy_of_key)) continue;
    const auto owner = values->find(protocol::mirror_link_key);
    if (owner != values->end() && owner->second == link) topics.push_back(resource.second);
  }
  return topics;
}

// Rendezvous hashing: a link moves only when its coordinator leaves, or a broker with a higher weight joins.
NodeId link_coordinator(const MetadataImage& image, std::string_view link) {
  NodeId best = no_node;
  for (const auto& [id, broker] : image.brokers) {
    if (broker.is_active() && (best == no_node || coordinator_weight(link, id) > coordinator_weight(link, best))) best = id;
  }
  return best;
}

}  // namespace squall::raft
