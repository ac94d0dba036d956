// The coordinator's steps to replace a stale mirror: it stages a copy, has it installed, and discards it
// (docs/internals/mirroring.md).
#include <algorithm>
#include <utility>

#include "broker/link/link_coordinator.h"
#include "core/runtime/events.h"
#include "raft/metadata/staged_copy.h"

namespace squall::broker {
namespace stale_mirrors {
namespace {

using Phase = raft::StagedCopy::Phase;
using protocol::CopyState;

constexpr int busy_attempts_max = 3;
constexpr int attempts_max = 10;
constexpr int intervals_until_idle = 2;
constexpr std::string_view being_copied = "the mirror is stale, and is kept until its new copy is complete";
constexpr std::string_view being_installed = "the mirror was stale, and is being copied again";

// Whether a partition of the mirror has yet to commit records of the copy. A stale one takes no more of them.
bool needs_copy(const raft::StagedCopy& copy, const raft::ConfigValues& settings, const std::vector<std::int64_t>& ends) {
  for (std::size_t index = 0; index < copy.notes.size(); ++index) {
    const CopyState state = protocol::mirror_notes_of(settings, static_cast<std::int32_t>(index)).copy;
    if (state == CopyState::copying || (state != CopyState::stale && ends.at(index) < copy.notes[index].sync.offset.value()))
      return true;
  }
  return false;
}

}  // namespace
}  // namespace stale_mirrors

// A busy source can overtake every new copy. The last attempts are kept for an idle source, as before a promotion.
bool LinkCoordinator::may_copy_again(const Pass& pass, const std::string& topic) {
  const std::int64_t attempts = raft::copy_attempts(pass.image->config_of(ConfigResource::topic, topic));
  if (attempts < stale_mirrors::busy_attempts_max) return true;
  if (attempts >= stale_mirrors::attempts_max) return false;
  SourceEnds& seen = stale_source_ends_[topic];
  if (auto ends = ends_of(pass.source_ends, topic); ends != seen.offsets) {
    seen = {.offsets = std::move(ends), .since = world_.now()};
  }
  return world_.now() >= seen.since + (std::chrono::milliseconds{link_integer(link_.settings, "sync.interval.ms")} *
                                       stale_mirrors::intervals_until_idle);
}

void LinkCoordinator::discard_copy(Pass& pass, const std::string& copy) {
  const std::int64_t epoch = raft::find_mirror(*pass.image, copy).value_or(raft::MirrorImage{}).epoch;
  if (const auto done = report("discard", {{"topic", copy}, {"mirror.epoch", std::to_string(epoch)}})) {
    pass.has_changed = true;
  } else {
    pass.status.error = "cannot delete topic '" + copy + "': " + done.error();
  }
}

// Takes the next step, and returns what the mirror waits for.
std::string_view LinkCoordinator::replace_stale_mirror(Pass& pass, const std::string& topic) {
  if (link_text(link_.settings, "follow.log.start") == "false")
    return "the mirror is stale, and follow.log.start=false keeps its records; fail it over to keep them, or set "
           "follow.log.start=true to replace it once a new copy is complete";
  if (!follows_setting(link_, "cleanup.policy")) {
    return "the mirror is stale, and its own cleanup.policy may keep records that the source has removed; fail it over to keep "
           "them, or remove cleanup.policy from topic.settings.exclude to replace it once a new copy is complete";
  }
  if (pass.source_ends.errors.contains(topic) || pass.mirror_ends.errors.contains(topic) ||
      !std::ranges::equal(ends_of(pass.source_ends, topic), ends_of(pass.mirror_ends, topic), std::ranges::greater_equal{})) {
    return "the mirror is stale, and is copied again when the source has all of its partitions and offsets";
  }
  if (const auto copy = raft::staged_copy_of(*pass.image, topic)) {
    if (copy->phase != stale_mirrors::Phase::complete) return stale_mirrors::being_copied;
    update_mirror(pass, topic, "install", {});
    pass.has_changed = true;
    return stale_mirrors::being_installed;
  }
  if (!may_copy_again(pass, topic)) {
    if (raft::copy_attempts(pass.image->config_of(ConfigResource::topic, topic)) >= stale_mirrors::attempts_max) {
      return "the mirror is stale, and the link has used all its attempts to copy it again; fail it over to keep its records";
    }
    return "the mirror is stale, and is kept because its earlier copies became stale too; raise delete.retention.ms on "
           "the source and pause its producers, and the link copies it again";
  }
  if (!source_->can_read(topic))
    return "the mirror is stale, and is copied again when all partitions of the source can be read";
  stale_source_ends_.erase(topic);
  world_.emit(
      runtime::EventName::link_incomplete,
      {{"link", link_.name},
       {"subject", topic},
       {"reason", std::string_view{"the mirror is stale: it may have missed tombstones or markers, and is copied again"}},
       {"remedy", std::string_view{"if this repeats, raise delete.retention.ms on the source"}}});
  update_mirror(pass, topic, "stage", {});
  pass.has_changed = true;
  return stale_mirrors::being_copied;
}

void LinkCoordinator::replace_stale_mirrors(Pass& pass) {
  using protocol::CopyState;
  for (const std::string& copy : raft::staged_copies(*pass.image, link_.name)) {
    if (raft::is_orphaned_copy(*pass.image, copy)) discard_copy(pass, copy);
  }
  for (const std::string& topic : pass.present) {
    if (!protocol::is_fetching(pass.mirrors.at(topic).state)) continue;
    const raft::ConfigValues& settings = pass.image->config_of(ConfigResource::topic, topic);
    const auto copy = raft::staged_copy_of(*pass.image, topic);
    const bool is_installing = copy && copy->phase == stale_mirrors::Phase::installing;
    if (is_installing && (pass.mirror_ends.errors.contains(topic) ||
                          stale_mirrors::needs_copy(*copy, settings, ends_of(pass.mirror_ends, topic)))) {
      pass.note(topic, std::string{stale_mirrors::being_installed});
      // Group offsets must not be lowered to the end of an incomplete log.
      std::erase_if(pass.mirror_ends.found, [&](const auto& entry) {
        const auto index = static_cast<std::size_t>(entry.first.partition.value());
        return entry.first.topic == topic && index < copy->notes.size() &&
               entry.second < copy->notes[index].sync.offset.value();
      });
      continue;
    }
    if (is_installing || (copy && copy->phase == stale_mirrors::Phase::unusable)) discard_copy(pass, copy->topic->name);
    switch (protocol::worst_copy_state(settings)) {
      case CopyState::proven: break;
      case CopyState::copying: pass.note(topic, std::string{stale_mirrors::being_installed}); break;
      case CopyState::unverified: pass.note(topic, "the mirror may be stale, and is not verified yet"); break;
      case CopyState::stale: pass.note(topic, std::string{replace_stale_mirror(pass, topic)}); break;
    }
  }
}

}  // namespace squall::broker
