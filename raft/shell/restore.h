// What a node finds of its metadata log when it starts: the election state, the log, the snapshots, and the voters that follow
// from all of them (KIP-595, KIP-630, KIP-853).
//
// Voters and kraft.version, each source above the one before: controller.quorum.voters; the all-zero snapshot that the node was
// formatted with; the newest snapshot; the control records of the log behind it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/log/log.h"
#include "core/runtime/world.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/metadata_log.h"

namespace squall::raft {

// An empty file that says that corruption kept the log from being truncated. A start does not read what a snapshot covers, so
// without it the node would start and fail in the same way for ever.
inline constexpr std::string_view failed_truncation_name = "truncation-failed";

struct StoredSnapshot {
  Snapshot snapshot;
  std::int64_t last_timestamp_ms = 0;
};

struct FoundOnDisk {
  Restored restored;
  std::vector<StoredSnapshot> snapshots;  // by offset
  std::string unmarked_quorum_state;      // the file's text, if Kafka or an earlier release wrote it last
};

// May wait. Removes what was left unfinished and finishes an install that was cut short.
[[nodiscard]] MetadataLogResult<FoundOnDisk> restore(runtime::World& world, log::Log& log, const MetadataLogOptions& options);

// "<dir>: cannot <verb> the metadata log: <error>; ..."
[[nodiscard]] std::string log_failure(std::string_view dir, std::string_view verb, log::LogError error);

}  // namespace squall::raft
