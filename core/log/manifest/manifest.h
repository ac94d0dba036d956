// The checksummed records of what a log and a log directory should contain (docs/reference/formats/manifests.md). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/log/damage/damage.h"
#include "core/log/partition/leader_epochs.h"
#include "core/log/segment/segment_record.h"

namespace squall::log {

inline constexpr std::string_view log_manifest_name = "log-manifest";
inline constexpr std::string_view log_manifest_copy_name = "log-manifest.copy";
// An empty file. Kafka and older Squall releases remove every file with this suffix when they load a log, so its presence
// proves that none of them has. Its absence proves nothing, because operators remove such files too.
inline constexpr std::string_view last_use_marker_name = "last-used-by-squall.deleted";
// With version 1 of the manifest, this one file was both the copy and the marker.
inline constexpr std::string_view version_1_copy_name = "log-manifest.copy.deleted";
inline constexpr std::string_view directory_manifest_name = "directory-manifest";

[[nodiscard]] constexpr bool is_last_use_marker(std::string_view name) {
  return name == last_use_marker_name || name == version_1_copy_name;
}

// Invariant: the log has at least what its manifest lists. An entry is added after its data is durable, and is removed before
// its data is.
struct LogManifest {
  std::int64_t generation = 0;
  Uuid topic_id{};
  std::optional<TopicPartition> partition{};  // version 1 does not name it
  Offset start{0};                            // the records from here to `local_start` are remote
  Offset local_start{0};
  Offset flushed{0};
  Offset tail{0};                   // the base offset of the first segment after `segments`
  std::optional<Offset> cleaned{};  // the cleaner has changed nothing above it
  bool is_emptied = false;          // all records are being removed, and the log continues at `start`
  LeaderEpochs epochs{};            // those that have records
  std::vector<SegmentRecord> segments{};
  std::optional<std::uint32_t> tail_first_batch{};  // see SegmentChecksums; the batch need not be durable
  std::vector<SegmentRecord> earlier{};             // the latest segments that the cleaner has replaced, oldest first
  std::optional<SegmentRecord> swap{};              // the cleaner's output, which may have replaced the segments in its range
  std::optional<SegmentRecord> active{};            // after a clean shutdown

  // Replaces the segments in the range of `swap` by it.
  void apply_swap();
  // Whether the leader epoch checkpoint has these epochs, and later ones only for later records.
  [[nodiscard]] bool is_continued_by(LeaderEpochs checkpoint) const;
};

struct DirectoryManifest {
  struct Entry {
    Uuid topic_id{};
    std::int64_t generation = 0;  // the log's manifest is at least this new; 0 if it may have none yet
    Offset start{0};
    Offset flushed{0};
    LeaderEpoch last_epoch = no_epoch;  // of the last flushed record
  };
  std::optional<std::int64_t> shutdown_epoch{};       // the broker epoch of a clean shutdown
  std::optional<std::int64_t> highest_producer_id{};  // see ProducerIdBound
  std::map<TopicPartition, Entry> logs{};
  DamageList damage{};
};

[[nodiscard]] std::string to_text(const LogManifest& manifest);
[[nodiscard]] std::string to_text(const DirectoryManifest& manifest);
// They read the versions 1 and 2. Nothing if the checksum, the version or any line is wrong.
[[nodiscard]] std::optional<LogManifest> parse_log_manifest(std::string_view text);
[[nodiscard]] std::optional<DirectoryManifest> parse_directory_manifest(std::string_view text);

}  // namespace squall::log
