#include "harness/features/records/history/history_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "harness/features/transactions/history/transaction_checks.h"
#include "harness/model/payload.h"

namespace squall::scenarios {

std::string describe(const PartitionHistory& partition, ClientId client, std::uint64_t sequence, std::int64_t offset) {
  if (partition.is_preloader(client)) return fmt::format("a preloaded record (offset {} of {})", sequence, partition.name());
  if (offset < 0) return fmt::format("record {} of client {} ({})", sequence, client + 1, partition.name());
  return fmt::format("record {} of client {} (offset {} of {})", sequence, client + 1, offset, partition.name());
}

HistoryChecks::HistoryChecks(AvailabilityBounds bounds, Check::Reporter reporter) : list_{std::move(reporter)} {
  for (auto make : {acknowledged_survive, no_duplicates, order_kept, bytes_intact, nothing_invented, reads_stable,
                    offsets_dense, watermarks_monotonic, timestamps_kept, offsets_for_times, positions_kept}) {
    record_checks_.push_back(list_.adopt(make()));
  }
  metadata_ = list_.add<MetadataDurable>();
  availability_ = list_.add<StaysAvailable>(bounds);
  record_checks_.push_back(availability_);
  linearizable_ = list_.add<MetadataLinearizable>();
  groups_ = {.one_owner = list_.add<OneOwnerAGeneration>(),
             .released = list_.add<ReleasedBeforeGiven>(),
             .generations = list_.add<GenerationsGrow>(history_),
             .commits = list_.add<CommitsKept>(),
             .delivered = list_.add<DeliveredAtLeastOnce>(),
             .settle = list_.add<GroupsSettle>()};
  znodes_ = {.zxids = list_.add<ZxidsInOrder>(),
             .updates = list_.add<NoLostUpdate>(),
             .sessions = list_.add<SessionOrderKept>(),
             .survive = list_.add<ZnodesSurvive>(),
             .ephemerals = list_.add<EphemeralsEndWithSessions>(),
             .watches = list_.add<WatchesTellOnce>(),
             .recovers = list_.add<EnsembleRecovers>()};
  service_ = ServiceChecks{list_};
  transactions_ = std::make_shared<TransactionChecks>(list_, history_);
  tables_.emplace(list_, history_);
}

void HistoryChecks::acked(const AckedBatch& batch) {
  PartitionHistory& partition = history_.partition(batch.partition);
  if (!batch.probe) {
    tally_.records_acked += batch.count;
    ++tally_.batches_acked;
  }
  // No offset to rely on: acks=0 or 1, or a duplicate whose offset the broker no longer had.
  if (batch.base_offset < 0) return availability_->on_acked(history_, batch);
  if (partition.excused(batch.sent, batch.base_offset)) {
    tally_.records_excused += batch.count;
    return;
  }
  for (Check* check : record_checks_) check->on_acked(history_, batch);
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
    for (Check* check : record_checks_) check->on_excused_read(history_, batch);
    session.position = batch.records.back().offset + 1;
    session.begun = batch.begun;
    tally_.records_excused += batch.records.size();
    return;
  }
  if (batch.high_watermark >= 0 && partition.excused(batch.begun, batch.high_watermark)) batch.high_watermark = -1;
  for (Check* check : record_checks_) check->on_read(history_, batch);
  const auto flags = static_cast<std::uint8_t>(batch.sweep ? Slot::read | Slot::swept : Slot::read);
  std::uint64_t probes = 0;
  for (auto rest = batch.records; !rest.empty();) {
    const ObservedRecord& record = rest.front();
    const std::size_t count = consecutive_records(rest);
    rest = rest.subspan(count);
    if (record.state != TagState::intact || record.foreign) continue;
    partition.note(record.offset, record.tag.client, record.tag.sequence, flags, static_cast<std::int64_t>(count));
    if (record.tag.workload == probe_workload) probes += count;
  }
  if (!batch.records.empty()) {
    session.position = batch.records.back().offset + 1;
    session.begun = batch.begun;
  }
  session.high_watermark = std::max(session.high_watermark, batch.high_watermark);
  session.log_start = std::max(session.log_start, batch.log_start);
  (batch.sweep ? tally_.records_swept : tally_.records_read) += batch.records.size() - probes;
}

void HistoryChecks::looked_up(const TimeLookup& lookup) {
  for (Check* check : record_checks_) check->on_lookup(history_, lookup);
}

void HistoryChecks::thrown_out(const ThrownOut& consumer) {
  for (Check* check : record_checks_) check->on_thrown_out(history_, consumer);
}

void HistoryChecks::finish(Instant at) {
  for (Check* check : record_checks_) check->at_end(history_, at);
  tally_.records_excused = 0;
  for (PartitionId id = 0; id < history_.size(); ++id) tally_.records_excused += history_.partition(id).excused_records();
}

}  // namespace squall::scenarios
