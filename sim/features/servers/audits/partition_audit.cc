#include "sim/features/servers/audits/partition_audit.h"

#include <algorithm>

#include "raft/metadata/metadata_topic.h"
#include "sim/features/replication/nodes/replication_invariants.h"
#include "sim/features/servers/segment_files.h"

namespace squall::scenarios {

bool may_have_dropped_previous_batch(const std::vector<StoredBatch>& stored, Offset start, Offset base, bool is_compacted) {
  return stored.empty() || start >= base || (is_compacted && std::ranges::count(stored, base, &StoredBatch::end) == 0);
}

void PartitionAudit::appended(const SegmentAppend& append) {
  Subject subject = log_subject(append.log);
  const ServerNode* const server = scope_.cluster.server_at(append.server);
  if (server == nullptr || append.log == raft::metadata_log_name || !scope_.is_permanent(subject.topic) ||
      scope_.has_lost_track())
    return;
  const WrittenBatch& batch = *append.written;
  if (append.by_leader) return one_leader_.partition_leader(append.log, "", batch.epoch, server->plan->id);
  if (append.follows == nullptr || batch.previous == nullptr) return;
  subject.server = server->plan->id;
  const Check check{scope_.checks, logs_never_diverge_check};
  if (append.follows->epoch == batch.previous->epoch) return check.pass("append", subject);
  const auto files = SegmentFiles::read(scope_.cluster, *server, append.log);
  const bool is_compacted = subject.topic.starts_with("__") || scope_.cluster.plan.may_be_compacted(subject.topic);
  if (!files || may_have_dropped_previous_batch(files->batches(), files->start(), batch.base, is_compacted)) return;
  check.fail(
      "append", subject,
      fmt::format(
          "{} appends offset {} of {}/{} after a batch of leader epoch {}, but in the leader's log it follows one of epoch {}",
          server->name, batch.base, subject.topic, subject.partition, append.follows->epoch, batch.previous->epoch));
}

}  // namespace squall::scenarios
