#include "sim/features/servers/segment_appends.h"

#include "core/log/files.h"
#include "core/protocol/internal_topics.h"
#include "sim/verdict/finding.h"

namespace squall::scenarios {

void SegmentAppends::parse(NodeIndex server, std::string_view path, ByteView bytes,
                           const std::function<void(const SegmentAppend&)>& visit) {
  const std::string_view directory = path.substr(0, path.rfind('/'));
  if (!path.ends_with(log::log_suffix) || directory.ends_with("-future")) return;
  SegmentAppend append{.server = server, .log = std::string{directory.substr(directory.rfind('/') + 1)}, .batch = {}};
  const std::string_view topic = log_subject(append.log).topic;
  const bool is_internal = topic == protocol::offsets_topic_name || topic == protocol::transaction_state_topic_name;
  for (protocol::BatchCursor cursor{bytes}; cursor.next(append.batch);) {
    const protocol::RecordBatchView& batch = append.batch;
    if ((!is_internal && !batch.is_transactional()) || !batch.validate()) continue;
    append.by_leader = seen_.emplace(append.log, batch.base_offset(), batch.partition_leader_epoch()).second;
    visit(append);
  }
}

void for_each_record(const protocol::RecordBatchView& batch, const std::function<void(const protocol::RecordView&)>& visit) {
  constexpr std::size_t batch_bytes_max = std::size_t{64} << 20U;
  protocol::Compressor compressor;
  ByteBuffer scratch;
  auto records = protocol::RecordReader::open(batch, compressor, scratch, batch_bytes_max);
  for (protocol::RecordView record; records && records->next(record);) visit(record);
}

}  // namespace squall::scenarios
