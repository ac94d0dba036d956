#include "harness/features/records/history/history_checks.h"

#include <algorithm>
#include <utility>

#include "harness/model/payload.h"

namespace squall::scenarios {

void HistoryChecks::acked(const AckedBatch& batch) {
  PartitionHistory& partition = history_.partition(batch.partition);
  if (!batch.probe) {
    tally_.records_acked += batch.count;
    ++tally_.batches_acked;
  }
  // No offset to rely on: acks=0 or 1, or a duplicate whose offset the broker no longer had.
  if (batch.base_offset < 0) return availability_.on_acked(partition, batch);
  if (partition.excused(batch.sent, batch.base_offset)) {
    tally_.records_excused += batch.count;
    return;
  }
  check_acknowledgement(list_, partition, batch);
  availability_.on_acked(partition, batch);
  partition.note(batch.base_offset, batch.client, batch.first_sequence, Slot::acknowledged, batch.count);
  partition.note_acknowledged_until(batch.at, batch.base_offset + batch.count);
}

void HistoryChecks::identify(PartitionId partition, ByteView value, ObservedRecord& record) const {
  const auto tag = read_payload(value);
  record.state = tag ? TagState::intact : TagState::damaged;
  record.foreign = false;
  if (tag && tag->workload == preload_workload) {
    const PreloadedRecords& preload = history_.partition(partition).preload();
    record.foreign = record.offset < 0 || record.offset >= preload.end() || *tag != preload.stored_tag(record.offset);
    record.tag = record.foreign ? *tag
                                : RecordTag{preload_workload, preload_client, partition,
                                            static_cast<std::uint64_t>(record.offset), preload.timestamp_ms(record.offset)};
  } else if (tag) {
    record.tag = *tag;
    record.foreign = tag->partition != partition || tag->sequence >= history_.partition(partition).sent(tag->client);
  }
  // An application may also copy a workload's records to another topic.
  if (history_.has_outside_records() && (!tag || record.foreign)) record.state = TagState::outside;
}

void HistoryChecks::divide(const ReadBatch& batch) {
  const PartitionHistory& partition = history_.partition(batch.partition);
  runs_.clear();
  for (auto rest = batch.records; !rest.empty();) {
    const ObservedRecord& first = rest.front();
    const std::int64_t most =
        first.offset < 0 ? 1
                         : std::clamp<std::int64_t>(partition.slot_run_end(first.offset) - first.offset, 1, std::ssize(rest));
    const std::size_t count = consecutive_records(rest.first(static_cast<std::size_t>(most)));
    runs_.push_back({{first.offset, static_cast<std::int64_t>(count), first.tag.client, first.tag.sequence},
                     &first,
                     partition.slot(first.offset)});
    rest = rest.subspan(count);
  }
}

void HistoryChecks::read(ReadBatch batch) {
  PartitionHistory& partition = history_.partition(batch.partition);
  ReadSession& session = *batch.session;
  if (session.generation != partition.generation()) {
    session = ReadSession{.position = session.position, .generation = partition.generation(), .last = {}};
  }
  if (!batch.records.empty() && partition.excused(batch.begun, batch.records.back().offset)) {
    // The fetch started before the fault ended, so records above the guaranteed offset may be gone by now.
    const auto kept = std::ranges::find_if(
        batch.records, [&](const ObservedRecord& one) { return partition.excused(batch.begun, one.offset); });
    ReadBatch guaranteed = batch;
    guaranteed.records = {batch.records.begin(), kept};
    guaranteed.high_watermark = guaranteed.log_start = -1;
    if (!guaranteed.records.empty()) read(guaranteed);
    batch.records = {kept, batch.records.end()};
    divide(batch);
    check_contents(list_, history_, batch, runs_);
    session.position = batch.records.back().offset + 1;
    session.begun = batch.begun;
    tally_.records_excused += batch.records.size();
    return;
  }
  if (batch.high_watermark >= 0 && partition.excused(batch.begun, batch.high_watermark)) batch.high_watermark = -1;
  divide(batch);
  check_positions(list_, history_, batch, runs_);
  const auto flags = static_cast<std::uint8_t>(batch.sweep ? Slot::read | Slot::swept : Slot::read);
  std::uint64_t probes = 0;
  for (const ReadRun& run : runs_) {
    if (!run.is_sent_here()) continue;
    partition.note(run.offset, run.client, run.sequence, flags, run.count);
    if (run.first->tag.workload == probe_workload) probes += static_cast<std::uint64_t>(run.count);
  }
  if (!batch.records.empty()) {
    session.position = batch.records.back().offset + 1;
    session.begun = batch.begun;
  }
  session.high_watermark = std::max(session.high_watermark, batch.high_watermark);
  session.log_start = std::max(session.log_start, batch.log_start);
  (batch.sweep ? tally_.records_swept : tally_.records_read) += batch.records.size() - probes;
}

void HistoryChecks::finish(Instant at) {
  check_final_read(list_, history_, at);
  tally_.records_excused = 0;
  for (PartitionId id = 0; id < history_.size(); ++id) tally_.records_excused += history_.partition(id).excused_records();
}

}  // namespace squall::scenarios
