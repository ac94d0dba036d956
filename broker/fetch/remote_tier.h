// Reads of the records that only remote storage has (KIP-405): those from the log start offset up to the local log start
// offset. broker/tiered/read/ implements it. No call reports OFFSET_OUT_OF_RANGE, and every error is retriable.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "broker/fetch/remote_download.h"
#include "broker/partition/partition.h"
#include "core/base/time.h"
#include "core/log/log.h"
#include "core/protocol/error_code.h"

namespace squall::broker {

template <class T>
using RemoteResult = std::expected<T, protocol::ErrorCode>;

// Either verified, whole batches, or a download to wait for, or neither: the limits or the quota admit nothing.
struct RemoteRecords {
  log::FileRange range{};
  std::vector<log::AbortedTransaction> aborted{};
  std::shared_ptr<const RemoteDownload> download{};
  Offset gap_end = no_offset;  // set if the remaining remote offsets have no records: the local ones continue here
};

// The state of a log at the end of a remote segment.
struct RestorePoint {
  Offset offset = no_offset;
  std::vector<log::EpochStart> epochs{};
  ByteBuffer producer_snapshot{};
};

struct RestoreRequest {
  Offset own_end = no_offset;
  Offset leader_local_start = no_offset;  // from here on the leader has its records locally
  Offset leader_start = no_offset;        // where the follower would like to continue; not below `leader_local_start`
  // Whether the leader's log has `epoch` just below `end`. May wait.
  std::function<RemoteResult<bool>(LeaderEpoch epoch, Offset end)> leader_has{};
};

class RemoteTier {
 public:
  // ---- these do not wait ----
  // Returns what is cached from `from` on, and starts the downloads that this read and the next ones need.
  virtual RemoteResult<RemoteRecords> read(const PartitionRef& partition, Offset from, const log::ReadLimits& limits,
                                           bool read_committed) = 0;
  // The end of the records that have been uploaded; no_offset if there are none.
  [[nodiscard]] virtual RemoteResult<Offset> tiered_end(const log::Log& log) const = 0;
  // False if no remote segment of this log's history ends above `offset`, so that a follower there has nothing to skip to.
  [[nodiscard]] virtual bool has_restore_point(const log::Log& log, Offset offset) const = 0;
  [[nodiscard]] virtual Duration fetch_max_wait() const = 0;         // remote.fetch.max.wait.ms
  [[nodiscard]] virtual Duration list_offsets_timeout() const = 0;   // remote.list.offsets.request.timeout.ms
  [[nodiscard]] virtual bool follower_starts_at_tiered() const = 0;  // follower.fetch.last.tiered.offset.enable

  // ---- these may wait ----
  // Uploaded batches from the one that has `from`, also if the replica is offline. Empty if the store has no intact copy.
  virtual RemoteResult<ByteBuffer> read_for_repair(const PartitionRef& partition, Offset from) = 0;
  // The first record below `end` whose timestamp is at least `timestamp_ms`.
  virtual RemoteResult<std::optional<log::TimestampOffset>> offset_for_timestamp(const PartitionRef& partition,
                                                                                 std::int64_t timestamp_ms, Offset end,
                                                                                 Instant deadline) = 0;
  // The first record with the largest timestamp, among those below `end` and `local`.
  virtual RemoteResult<std::optional<log::TimestampOffset>> offset_of_max_timestamp(const PartitionRef& partition,
                                                                                    std::optional<log::TimestampOffset> local,
                                                                                    Offset end, Instant deadline) = 0;
  // The first point of the leader's history at or above `leader_start`, or else the last one above `own_end`. A point above
  // `leader_local_start` is returned only if the records in between have copies that no earlier disabling can delete.
  virtual RemoteResult<RestorePoint> find_restore_point(const PartitionRef& partition, const RestoreRequest& request) = 0;

 protected:
  ~RemoteTier() = default;
};

}  // namespace squall::broker
