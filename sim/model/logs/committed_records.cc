#include "sim/model/logs/committed_records.h"

#include "core/protocol/compression.h"
#include "core/protocol/record_batch.h"

namespace squall::scenarios {

void CommittedRecords::follow(const LeaderLog& leader, const Visitor& visit, const std::function<void()>& on_loss) {
  if (is_lost_) {
    if (leader.epoch < epoch_ || (leader.epoch == epoch_ && leader.log.end == replayed_end_)) return;
  } else {
    // A deposed leader may lack later records, but what it commits must agree with them.
    const bool agrees = known_.has(leader.log.prefix(std::min(leader.high_watermark, known_.end))) &&
                        (leader.epoch < epoch_ || leader.log.has(known_.whole()));
    if (known_.end < leader.high_watermark) epoch_ = std::max(epoch_, leader.epoch);
    if (agrees && read(leader.files, leader.high_watermark, visit)) return;
  }
  lose_track(leader.epoch);
  on_loss();
  StoredLog files{leader.files.disk(), leader.files.path()};
  files.allow_gaps();
  const LogShape whole = files.load(Offset{0}, leader.log.end);
  known_ = {.start = whole.start, .end = whole.start};
  is_lost_ = !read(files, files.stored_below(whole.end), visit) || whole.end < leader.log.end;
  known_ = whole;
  replayed_end_ = leader.log.end;
}

bool CommittedRecords::read(const StoredLog& files, Offset end, const Visitor& visit) {
  constexpr std::size_t batch_bytes_max = std::size_t{64} << 20U;
  while (known_.end < end) {
    const ByteBuffer bytes = files.batch_at(known_.end);
    protocol::RecordBatchView batch;
    if (!protocol::BatchCursor{bytes}.next(batch) || !batch.validate()) return false;
    if (is_lost_ ? batch.base_offset() < known_.end : batch.base_offset() != known_.end) return false;
    known_.append({.base = batch.base_offset(), .end = batch.next_offset(), .epoch = batch.partition_leader_epoch()});
    protocol::Compressor compressor;
    ByteBuffer scratch;
    auto records = protocol::RecordReader::open(batch, compressor, scratch, batch_bytes_max);
    for (protocol::RecordView record; records && records->next(record);) visit(record);
  }
  return true;
}

}  // namespace squall::scenarios
