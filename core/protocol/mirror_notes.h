// The facts about a mirror that its log cannot show: skipped offsets, whether the copy is proven complete, and how it ended.
// The controller stores them with the topic's settings. docs/internals/mirroring.md has the format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/types.h"

namespace squall::protocol {

// Followed by the partition's index.
inline constexpr std::string_view mirror_notes_key_prefix = "squall.mirror.notes.";
// Followed by the name of something that the link's coordinator has seen at the source.
inline constexpr std::string_view mirror_observed_key_prefix = "squall.mirror.observed.";
// Present if each partition's `gap_to` began as the source's log start.
inline constexpr std::string_view mirror_starts_known_key = "squall.mirror.starts.known";
// How often the topic was copied again.
inline constexpr std::string_view mirror_recopies_key = "squall.mirror.recopies";
// In a link's settings, followed by a local topic setting for new mirrors.
inline constexpr std::string_view link_topic_config_prefix = "topic.config.";

// The end of a mirror raises the cluster's next producer id by a multiple of this. The remainder counts the ids handed out.
inline constexpr std::int64_t producer_id_range = std::int64_t{1} << 40;
inline constexpr std::size_t noted_transactions_max = 100;

enum class CopyState : std::uint8_t {
  proven = 0,
  copying = 1,     // replaces a stale copy, and has not caught up yet
  unverified = 2,  // a first copy that may have missed tombstones or markers; it is counted again when it has caught up
  stale = 3,       // cannot continue, and must be copied again
};

// A log that reaches `offset` needs no tombstone or marker that the source could remove before `since_ms` plus its
// delete.retention.ms.
struct SyncPoint {
  Offset offset = no_offset;      // no_offset: there is none
  Offset source_end = no_offset;  // above `offset` if the source had no batch between the two
  std::int64_t since_ms = -1;
  std::int64_t retention_ms = -1;       // the mirror's delete.retention.ms at that time
  LeaderEpoch source_epoch = no_epoch;  // set during a first copy, which relies on one source replica's cleaner

  bool operator==(const SyncPoint&) const = default;
};

struct NotedTransaction {
  ProducerId producer = no_producer;
  Offset first_offset = no_offset;  // no_offset: its last transaction in this partition has ended

  bool operator==(const NotedTransaction&) const = default;
};

// Only the partition's leader changes them. The controller accepts the successor of the stored version.
struct MirrorNotes {
  std::int64_t version = 0;

  // The source deleted `gap_offsets` offsets in this range before they were copied.
  Offset gap_from{0};
  Offset gap_to{0};
  std::int64_t gap_offsets = 0;
  Offset deleted_before{0};  // the source's log start has removed records that retention would have kept
  // The first and the end of the last offset that an uncompacted source had no record for.
  Offset missing_from{0};
  Offset missing_to{0};
  Offset unproven_before{0};  // the mirror continued past compacted offsets below this one without a full proof

  CopyState copy = CopyState::proven;
  SyncPoint sync{};

  // From the end of the mirror on.
  Offset source_end = no_offset;  // the last high watermark that the leader saw
  std::int64_t open_transactions = 0;
  std::vector<NotedTransaction> transactions{};  // open ones first
  ProducerId highest_producer = no_producer;
  std::int64_t lowest_producer_remainder = -1;  // modulo `producer_id_range`
  bool shares_producer_ids = false;             // set by the controller

  bool operator==(const MirrorNotes&) const = default;
};

[[nodiscard]] std::string mirror_notes_key(std::int32_t partition);
[[nodiscard]] std::string mirror_notes_text(const MirrorNotes& notes);
// Ignores unknown fields.
[[nodiscard]] std::optional<MirrorNotes> parse_mirror_notes(std::string_view text);
// Default notes if none are stored. Unreadable ones prove nothing, so they have no sync point.
[[nodiscard]] MirrorNotes mirror_notes_of(const std::map<std::string, std::string, std::less<>>& topic_settings,
                                          std::int32_t partition);

// The highest state among a topic's partitions.
[[nodiscard]] CopyState worst_copy_state(const std::map<std::string, std::string, std::less<>>& topic_settings);

// Something that an operator must know about a mirror. A number that does not apply, or is not known, is -1.
struct MirrorWarning {
  std::string kind;
  std::int64_t partition = -1;
  std::int64_t from = -1;
  std::int64_t to = -1;  // exclusive
  std::int64_t producer = -1;
  std::string message;

  bool operator==(const MirrorWarning&) const = default;
};

// The value of a `mirror.warning-N.TOPIC` entry in the description of a link.
[[nodiscard]] std::string mirror_warning_text(const MirrorWarning& warning);
[[nodiscard]] MirrorWarning parse_mirror_warning(std::string_view text);

}  // namespace squall::protocol
