#include "raft/metadata/staged_copy.h"

#include <utility>

#include "core/base/config_text.h"

namespace squall::raft {
namespace {

constexpr std::string_view staged_copy_prefix = "__mirror_copy_";

std::string_view copy_setting(const ConfigValues& settings, std::string_view key) {
  const auto found = settings.find(key);
  return found == settings.end() ? std::string_view{} : found->second;
}

}  // namespace

std::string staged_copy_name(Uuid topic_id) { return std::string{staged_copy_prefix} + topic_id.to_string(); }

bool is_staged_copy_name(std::string_view topic) {
  return topic.starts_with(staged_copy_prefix) && Uuid::parse(topic.substr(staged_copy_prefix.size())).has_value();
}

bool is_unlisted_copy(const MetadataImage& image, std::string_view topic) {
  if (!is_staged_copy_name(topic)) return false;
  const std::string_view owner = copy_setting(image.config_of(ConfigResource::topic, topic), copy_of_key);
  const auto mirror = mirror_of(image.config_of(ConfigResource::topic, owner));
  return !owner.empty() && (!mirror || !protocol::is_writable(mirror->state));
}

std::optional<StagedCopy> staged_copy_of(const MetadataImage& image, std::string_view mirror) {
  const std::string_view name = copy_setting(image.config_of(ConfigResource::topic, mirror), copy_topic_key);
  const ConfigValues& settings = image.config_of(ConfigResource::topic, name);
  const auto own = mirror_of(settings);
  StagedCopy copy{.topic = image.find(name), .notes = {}};
  if (copy.topic == nullptr || !own) return std::nullopt;
  for (std::int32_t index = 0; std::cmp_less(index, copy.topic->partitions.size()); ++index)
    copy.notes.push_back(protocol::mirror_notes_of(settings, index));
  const protocol::CopyState worst = protocol::worst_copy_state(settings);
  if (own->state == MirrorState::paused) {
    copy.phase = StagedCopy::Phase::installing;
  } else if (own->state != MirrorState::active || worst == protocol::CopyState::stale ||
             copy.notes.size() != image.find(mirror)->partitions.size()) {
    copy.phase = StagedCopy::Phase::unusable;
  } else if (worst == protocol::CopyState::proven) {
    copy.phase = StagedCopy::Phase::complete;
  }
  return copy;
}

std::vector<std::string> staged_copies(const MetadataImage& image, std::string_view link) {
  std::vector<std::string> names;
  for (const auto& [resource, values] : image.configs) {
    if (resource.first == ConfigResource::topic && values->contains(copy_of_key) &&
        copy_setting(*values, protocol::mirror_link_key) == link)
      names.push_back(resource.second);
  }
  return names;
}

bool is_orphaned_copy(const MetadataImage& image, std::string_view copy) {
  const std::string_view mirror = copy_setting(image.config_of(ConfigResource::topic, copy), copy_of_key);
  return copy_setting(image.config_of(ConfigResource::topic, mirror), copy_topic_key) != copy;
}

// Earlier releases counted only the replacements.
std::int64_t copy_attempts(const ConfigValues& mirror_settings) {
  const std::string_view key = mirror_settings.contains(copy_attempts_key) ? copy_attempts_key : protocol::mirror_recopies_key;
  return config_text::parse_integer(copy_setting(mirror_settings, key)).value_or(0);
}

}  // namespace squall::raft
