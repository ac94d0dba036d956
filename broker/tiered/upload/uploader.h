// Copies the closed segments of the partitions that this broker leads to the object store.
//
// An upload records COPY_SEGMENT_STARTED, writes the three objects, and records COPY_SEGMENT_FINISHED. So every object is
// named by a record before it exists, and only a complete copy is ever read or lets a replica delete its own.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "broker/tiered/segment_layout.h"
#include "broker/tiered/upload/task_queue.h"
#include "broker/tiered/upload/tiered_context.h"
#include "core/log/tiering/tiering.h"

namespace squall::broker {

class SegmentUploader {
 public:
  // `on_failure` runs after a failed upload that may have left a record, and must not wait.
  SegmentUploader(TieredContext& context, std::function<void(const RemotePartitionId&)> on_failure);

  // May wait. Uploads the partition's next segment, if one is due. Calls for one partition must not overlap.
  [[nodiscard]] TaskResult upload_next(const RemotePartitionId& id);
  // Whether remote.copy.lag.* held back the next segment at the last call.
  [[nodiscard]] bool is_deferred(const RemotePartitionId& id) const { return deferred_.contains(id); }

 private:
  // After such a failure, the next upload starts only once a cheap check passes. Each attempt would otherwise leave records.
  enum class Suspect : std::uint8_t { nothing, store, segment };
  struct Failure {
    std::string reason;
    Suspect suspect = Suspect::nothing;
    RemoteSegment segment{};  // with Suspect::store: the copy that failed
  };
  struct Upload {
    RemotePartitionId id;
    Leadership leader;
    log::ClosedSegment local;
    RemoteSegment segment{};
    SegmentIndex index{};
    SegmentEndState state{};
    Offset records_end{0};
  };
  class Source;

  [[nodiscard]] std::expected<bool, Failure> try_upload(const RemotePartitionId& id, const Leadership& leader);
  [[nodiscard]] std::expected<void, Failure> describe(Upload& upload);
  [[nodiscard]] std::expected<void, Failure> check_suspect(Upload& upload);
  [[nodiscard]] std::expected<void, Failure> check_same_store(const Upload& upload);
  [[nodiscard]] std::expected<void, Failure> copy(Upload& upload);
  [[nodiscard]] std::expected<void, Failure> write_objects(Upload& upload);
  [[nodiscard]] std::expected<void, Failure> record(const Upload& upload, RemoteChange change, RemoteSegmentState expected);
  // May wait, until remote.log.manager.copy.max.bytes.per.second permits more bytes or the leadership ends.
  void pace(std::size_t bytes, const Leadership& leader);

  TieredContext& context_;
  std::function<void(const RemotePartitionId&)> on_failure_;
  std::map<RemotePartitionId, Failure> suspects_;
  std::set<RemotePartitionId> deferred_;
  std::int64_t paced_rate_ = 0;  // the quota for which `quota_free_at_` was computed
  Instant quota_free_at_{};
  runtime::Counter& copied_bytes_;
  runtime::Counter& copied_segments_;
  runtime::Counter& errors_;
  runtime::Counter& throttled_;
};

}  // namespace squall::broker
