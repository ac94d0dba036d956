#include "raft/shell/resend_check.h"

#include "core/protocol/record_batch.h"

namespace squall::raft {

bool ResendCounter::is_suspect(NodeId replica, Offset offset, int sends_max) {
  constexpr std::size_t replicas_max = 4096;  // the ids come from the network
  if (sent_.size() > replicas_max) sent_.clear();
  Sent& sent = sent_[replica];
  if (sent.offset != offset) sent = {.offset = offset, .times = 0};
  if (++sent.times < sends_max) return false;
  sent.times = 0;
  return true;
}

std::optional<Offset> first_corrupt_offset(ByteView batches, Offset from, const LogIndex& log) {
  protocol::BatchCursor cursor{batches};
  protocol::RecordBatchView batch;
  Offset next = from;
  while (next < log.end() && cursor.next(batch)) {
    const bool continues = batch.validate() && batch.base_offset() <= next && batch.last_offset() >= next;
    if (!continues || batch.partition_leader_epoch() != log.epoch_before(next + 1)) return next;
    next = batch.next_offset();
  }
  // A response may end inside a batch, but not inside its first.
  const bool is_cut = next > from && cursor.error() == protocol::BatchError::truncated;
  return cursor.error() && !is_cut ? std::optional{next} : std::nullopt;
}

}  // namespace squall::raft
