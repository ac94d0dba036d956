#include "raft/controller/mirror_replacement.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "core/base/assert.h"
#include "core/base/config_text.h"
#include "core/base/reached.h"
#include "raft/controller/mirror_states.h"
#include "raft/controller/topics.h"

namespace squall::raft {
namespace mirror_replacement {
namespace {

// The settings of a topic that takes over from `mirror`, whose partitions begin with `notes`.
ConfigValues successor_settings(const MetadataImage& image, const TopicImage& mirror,
                                std::vector<protocol::MirrorNotes> notes) {
  ConfigValues settings = image.config_of(ConfigResource::topic, mirror.name);
  settings.erase(std::string{protocol::mirror_starts_known_key});
  const std::int64_t epoch = std::max(mirror_of(settings).value_or(MirrorImage{}).epoch + 1, image.end_offset.value());
  settings[std::string{protocol::mirror_epoch_key}] = std::to_string(epoch);
  for (std::int32_t index = 0; protocol::MirrorNotes & one : notes) {
    one.copy = protocol::CopyState::copying;
    settings[protocol::mirror_notes_key(index++)] = protocol::mirror_notes_text(one);
  }
  return settings;
}

// Creates a topic with the replicas and leaders of `placement`. Its leader epochs exceed those of both given topics: some
// clients ignore metadata with a lower one, and a leader appends only batches of earlier epochs.
Verdict create(const MetadataImage& image, const protocol::TopicRecord& topic, const ConfigValues& settings,
               const TopicImage& mirror, const TopicImage& placement, Records& records) {
  records.emplace_back(topic);
  for (const auto& [key, value] : settings) records.emplace_back(config_record(ConfigResource::topic, topic.name, key, value));
  for (std::int32_t index = 0; std::cmp_less(index, placement.partitions.size()); ++index) {
    const PartitionImage& old = *placement.partition(index);
    Assignment replicas;
    for (const NodeId replica : old.replicas) {
      if (std::ranges::count(old.removing_replicas(), replica) == 0) replicas.push_back(replica.value());
    }
    auto partition = new_partition(image, topic.topic_id, index, replicas);
    if (!partition) return nobody_active(index);
    if (std::ranges::count(partition->isr, old.leader.value()) > 0) partition->leader = old.leader.value();
    partition->leader_epoch = std::max(old.leader_epoch, mirror.partition(index)->leader_epoch).value() + 1;
    records.emplace_back(std::move(*partition));
  }
  return std::nullopt;
}

}  // namespace
}  // namespace mirror_replacement

Verdict stage_copy(const DecisionContext& context, const TopicImage& mirror, Records& records) {
  const MetadataImage& image = context.image;
  SQUALL_ASSERT(!staged_copy_of(image, mirror.name), "a mirror has at most one staged copy");
  const ConfigValues& stored = image.config_of(ConfigResource::topic, mirror.name);
  std::vector<protocol::MirrorNotes> notes;
  for (std::int32_t index = 0; std::cmp_less(index, mirror.partitions.size()); ++index) {
    protocol::MirrorNotes& one = notes.emplace_back(protocol::mirror_notes_of(stored, index));
    one.sync = {};
    one.unproven_before = Offset{0};
  }
  ConfigValues settings = mirror_replacement::successor_settings(image, mirror, std::move(notes));
  settings.erase(std::string{copy_topic_key});
  settings.erase(std::string{earlier_topic_ids_key});
  settings[std::string{copy_of_key}] = mirror.name;
  settings[std::string{protocol::mirror_state_key}] = name_of(MirrorState::active);
  // The cleaner must not remove a tombstone while the records before it are being installed.
  for (const char* key : {"min.compaction.lag.ms", "max.compaction.lag.ms"}) settings[key] = std::to_string(INT64_MAX / 2);
  const Uuid id = Uuid::random(context.random);
  const std::string name = staged_copy_name(id);
  Records staged;
  if (auto wrong = mirror_replacement::create(image, {.name = name, .topic_id = id}, settings, mirror, mirror, staged))
    return wrong;
  staged.emplace_back(config_record(ConfigResource::topic, mirror.name, copy_topic_key, name));
  staged.emplace_back(
      config_record(ConfigResource::topic, mirror.name, copy_attempts_key, std::to_string(copy_attempts(stored) + 1)));
  std::ranges::move(staged, std::back_inserter(records));
  return std::nullopt;
}

// The new topic id makes every replica drop its log, also one that is offline now. The source's leader epochs could not tell
// the two copies apart.
Verdict install_copy(const DecisionContext& context, const TopicImage& mirror, const StagedCopy& copy, Records& records) {
  SQUALL_ASSERT(copy.phase == StagedCopy::Phase::complete, "a stale mirror is deleted only when its new copy is complete");
  ConfigValues settings = mirror_replacement::successor_settings(context.image, mirror, copy.notes);
  std::string& recopies = settings[std::string{protocol::mirror_recopies_key}];
  recopies = std::to_string(config_text::parse_integer(recopies).value_or(0) + 1);
  std::string& earlier_ids = settings[std::string{earlier_topic_ids_key}];
  earlier_ids += (earlier_ids.empty() ? "" : ",") + mirror.id.to_string();
  Records installed{protocol::RemoveTopicRecord{mirror.id}};
  const protocol::TopicRecord successor{.name = mirror.name, .topic_id = Uuid::random(context.random)};
  if (auto wrong = mirror_replacement::create(context.image, successor, settings, mirror, *copy.topic, installed)) return wrong;
  change_mirror_state(context.image, copy.topic->name, MirrorState::paused, installed);
  reached<"link: a stale mirror is copied again">();
  std::ranges::move(installed, std::back_inserter(records));
  return std::nullopt;
}

}  // namespace squall::raft
