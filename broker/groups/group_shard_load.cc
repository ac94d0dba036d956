// A coordinator is what the log says: all of its partition is read and replayed before the first request is served.
#include <algorithm>

#include "broker/broker_state.h"
#include "broker/groups/group_shard.h"
#include "broker/node/metadata_image.h"
#include "log/validation.h"
#include "protocol/framing.h"
#include "runtime/events.h"
#include "runtime/io.h"

namespace squall::broker {
namespace {

constexpr std::uint64_t load_bytes = std::uint64_t{1} << 20;

}  // namespace

bool GroupShard::load() {
  const std::string name = log::directory_name(partition_->name());
  auto coordinator = std::make_unique<GroupCoordinator>(config_, Random{random_.next()});
  // A leader's log has no other writer, and it is never cut.
  const Offset end = partition_->log().log_end_offset();
  if (!replay_log(*coordinator, end) || !leads()) return false;
  coordinator_ = std::move(coordinator);
  committed_ = 0;
  GroupEffects effects = coordinator_->loaded(moment());
  // What was loaded may not be committed yet, and what is said of it must not be taken back.
  const GroupPosition loaded_position = coordinator_->position() - effects.records.size();
  appended_ = loaded_position;
  marks_.push_back({loaded_position, end});
  carry_out(std::move(effects));
  forget_missing_topics();
  broker_.world.emit(runtime::EventName::coordinator_loaded,
                     {{"partition", name}, {"groups", static_cast<std::int64_t>(coordinator_->size())}});
  return true;
}

// Those that were deleted while nobody led the partition. The metadata that made this broker its leader knows of every topic
// that an earlier leader took offsets for.
void GroupShard::forget_missing_topics() {
  for (const std::string& topic : coordinator_->committed_topics()) {
    if (broker_.config_image->find(topic) == nullptr) deleted_topics_.insert(topic);
  }
}

bool GroupShard::replay_log(GroupCoordinator& coordinator, Offset end) {
  Offset next = partition_->log().log_start_offset();
  ByteBuffer bytes;
  while (next < end) {
    if (!leads()) return false;
    const auto read = partition_->log().read(next, {.max_bytes = load_bytes, .upper_bound = end, .min_one_message = true});
    if (!read || read->range.bytes == 0) return false;
    bytes.resize(static_cast<std::size_t>(read->range.bytes));
    const auto got = runtime::pread_full(*read->range.file, bytes, read->range.position);
    if (!got || *got < bytes.size()) return false;
    protocol::BatchCursor cursor{bytes};
    const Offset before = next;
    for (protocol::RecordBatchView batch; cursor.next(batch);) {
      if (!batch.validate()) return false;
      next = batch.next_offset();
      if (!batch.is_control()) replay_batch(coordinator, batch);
    }
    if (next == before) return false;
    broker_.world.yield();  // others are served meanwhile, however long the log is
  }
  return true;
}

// Records of kinds that came after this program are left to those who know them.
void GroupShard::replay_batch(GroupCoordinator& coordinator, const protocol::RecordBatchView& batch) {
  ByteBuffer scratch;
  auto records = protocol::RecordReader::open(batch, broker_.compressor, scratch, log::decompressed_bytes_max);
  if (!records) return;
  for (protocol::RecordView record; records->next(record);) {
    if (!record.key) continue;
    const auto key = protocol::decode_group_key(*record.key);
    if (!key) continue;
    if (!record.value) {
      coordinator.replay(*key, nullptr);
    } else if (const auto value = protocol::decode_group_value(load_be<std::int16_t>(record.key->data()), *record.value)) {
      coordinator.replay(*key, &*value);
    }
  }
}

}  // namespace squall::broker
