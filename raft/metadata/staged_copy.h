// A staged copy is a second mirror of a source topic, under another name. It replaces a stale mirror once it is complete
// (docs/internals/mirroring.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/protocol/mirror_notes.h"
#include "raft/metadata/links.h"

namespace squall::raft {

// In the settings of a staged copy: the name of its mirror, and so of its source topic.
inline constexpr std::string_view copy_of_key = "squall.mirror.copy.of";
// In the settings of a mirror: the name of its last staged copy, which may have been deleted.
inline constexpr std::string_view copy_topic_key = "squall.mirror.copy.topic";
inline constexpr std::string_view copy_attempts_key = "squall.mirror.copy.attempts";
// The topic ids that the mirror had before its replacements, separated by commas. Their group offsets stay valid.
inline constexpr std::string_view earlier_topic_ids_key = "squall.mirror.earlier.topic.ids";

struct StagedCopy {
  enum class Phase : std::uint8_t {
    copying,
    complete,    // every partition has committed a proven copy
    unusable,    // it has failed, is stale itself, or lacks new partitions
    installing,  // the stale mirror is deleted, and its successor takes the records from this copy
  };

  MetadataImage::Topic topic;
  Phase phase = Phase::copying;
  std::vector<protocol::MirrorNotes> notes;  // by partition
};

[[nodiscard]] std::string staged_copy_name(Uuid topic_id);
[[nodiscard]] bool is_staged_copy_name(std::string_view topic);
// Whether a list of all topics omits this one, because some clients match a regex against internal topics too. A copy that
// outlasts a failover is listed, so that kafka-topics can delete it.
[[nodiscard]] bool is_unlisted_copy(const MetadataImage& image, std::string_view topic);

[[nodiscard]] std::optional<StagedCopy> staged_copy_of(const MetadataImage& image, std::string_view mirror);
// The names of a link's staged copies. `mirror_topics` omits them. O(topics with settings).
[[nodiscard]] std::vector<std::string> staged_copies(const MetadataImage& image, std::string_view link);
// Whether the mirror of this staged copy was deleted.
[[nodiscard]] bool is_orphaned_copy(const MetadataImage& image, std::string_view copy);
// The number of copies that were started to replace the mirror.
[[nodiscard]] std::int64_t copy_attempts(const ConfigValues& mirror_settings);

}  // namespace squall::raft
