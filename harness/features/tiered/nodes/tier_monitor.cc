#include "harness/features/tiered/nodes/tier_monitor.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/config_text.h"
#include "broker/tiered/segment_layout.h"
#include "harness/features/quorum/nodes/committed_metadata.h"
#include "harness/features/replication/nodes/partition_monitor.h"
#include "log/files.h"
#include "protocol/compression.h"
#include "protocol/record.h"
#include "protocol/record_batch.h"
#include "runtime/events.h"
#include "sim/object_store.h"

namespace squall::scenarios {
namespace {

using CopyFilter = RemoteCopies::Include;

bool is_finished_copy(const broker::RemoteSegmentRef& segment) {
  return segment != nullptr && segment->state == broker::RemoteSegmentState::copy_finished;
}

Subject tiered_subject(const TieredReplica& replica) {
  const std::string_view path = replica.files.path();
  return log_subject(path.substr(path.rfind('/') + 1));
}

// The size and timestamp of the leader's batch at `offset`, from either tier.
std::optional<RemoteBatch> batch_in_either_tier(const TieredReplica& leader, const RemoteCopies& copies, Offset offset) {
  if (offset < leader.local_start) {
    const RemoteBatch* const batch = copies.find(leader.log, offset, CopyFilter::deleted_too);
    return batch == nullptr ? std::nullopt : std::optional{*batch};
  }
  const std::vector<RemoteBatch> local = parse_remote_batches(leader.files.extents_at(offset));
  return local.empty() ? std::nullopt : std::optional{local.front()};
}

}  // namespace

TierMonitor::TierMonitor(CheckList& checks, TieredCluster cluster, sim::ObjectStore& store, LeaderVisitor for_each_leader)
    : copies_{checks, tiered_copies_identical_check},
      deletes_{checks, tiered_deletes_safe_check},
      cluster_{std::move(cluster)},
      store_{store},
      for_each_leader_{std::move(for_each_leader)} {
  store_.bucket().on_remove = [this](const std::string& key) { removing_object(key); };
}

bool TierMonitor::is_checked() const { return !has_lost_track_ && cluster_.is_checked(); }

bool TierMonitor::is_tiered_now(raft::PartitionKey key) const {
  const raft::MetadataImage& image = cluster_.metadata.image();
  const auto topic = image.find(key.topic);
  if (topic == nullptr) return false;
  const raft::ConfigValues& config = image.config_of(raft::ConfigResource::topic, topic->name);
  const auto enabled = config.find("remote.storage.enable");
  return enabled != config.end() && config_text::parse_boolean(enabled->second).value_or(false);
}

const RemoteCopies& TierMonitor::copies_of(raft::PartitionKey key) const {
  const auto found = partitions_.find(key);
  return found == partitions_.end() ? no_copies_ : found->second.copies;
}

void TierMonitor::event(const runtime::ProductEvent& event) {
  if (event.name == runtime::EventName::remote_read) ++measures_.remote_reads;
  if (event.name == runtime::EventName::replica_restored) ++measures_.replicas_restored;
  if (event.name != runtime::EventName::remote_read_failed || !is_checked() || event.text("reason") != "not_found") return;
  const std::string_view key = event.text("object").value_or("");
  // A store fault can hide an object that exists.
  if (std::ranges::any_of(store_.bucket().objects(), [key](const auto& one) { return one.first.ends_with(key); })) return;
  const auto name = broker::parse_object_name(key.substr(key.rfind('/') + 1));
  deletes_.expect(name && segment_partitions_.contains(name->segment) && owner_of(key) == nullptr, "object_missing",
                  {.item = key}, "{} does not find the object {}, whose deletion is not recorded", event.node_name, key);
}

// ---- __remote_log_metadata ----

void TierMonitor::read_metadata(std::int32_t partition, LeaderEpoch epoch, Offset end, const LogShape& log,
                                const StoredLog& files) {
  MetadataLog& known = metadata_logs_[partition];
  // A deposed leader may lack later records, but what it commits must agree with them.
  const bool agrees = known.committed.has(log.prefix(std::min(end, known.committed.end)));
  if (!agrees || (epoch >= known.committed_in && !log.has(known.committed.whole()))) has_lost_track_ = true;
  while (!has_lost_track_ && known.committed.end < end) {
    read_metadata_batch(files.batch_at(known.committed.end), known);
    known.committed_in = std::max(known.committed_in, epoch);
  }
}

void TierMonitor::read_damaged_metadata(std::int32_t partition, LeaderEpoch epoch, Offset end, Offset log_end,
                                        StoredLog files) {
  MetadataLog& known = metadata_logs_[partition];
  if (epoch >= known.committed_in && log_end < known.committed.end) has_lost_track_ = true;
  if (has_lost_track_ || end <= known.committed.end) return;
  files.load(known.committed.end, end);
  while (!has_lost_track_ && known.committed.end < end) read_metadata_batch(files.batch_at(known.committed.end), known);
  known.committed_in = std::max(known.committed_in, epoch);
}

void TierMonitor::read_metadata_batch(ByteView bytes, MetadataLog& log) {
  constexpr std::size_t batch_bytes_max = std::size_t{64} << 20U;
  protocol::RecordBatchView batch;
  if (!protocol::BatchCursor{bytes}.next(batch) || batch.base_offset() != log.committed.end || !batch.validate()) {
    has_lost_track_ = true;
    return;
  }
  log.committed.append({.base = batch.base_offset(), .end = batch.next_offset(), .epoch = batch.partition_leader_epoch()});
  protocol::Compressor compressor;
  ByteBuffer scratch;
  auto records = protocol::RecordReader::open(batch, compressor, scratch, batch_bytes_max);
  for (protocol::RecordView record; records && records->next(record);) {
    if (!record.value) continue;
    const auto decoded = broker::decode_remote_record(*record.value);
    if (copies_.expect(decoded.has_value(), "format", {}, "offset {} of __remote_log_metadata cannot be decoded",
                       record.offset)) {
      committed(*decoded);
    }
  }
}

void TierMonitor::committed(const broker::RemoteMetadataRecord& record) {
  const raft::PartitionKey key{record.partition.topic_id, record.partition.partition};
  Partition& partition = partitions_[key];
  partition.name = fmt::format("{}-{}", record.partition.topic, key.partition);
  std::vector<std::pair<Uuid, broker::RemoteSegmentRef>> before;
  if (const auto* added = std::get_if<broker::RemoteSegment>(&record.change)) {
    segment_partitions_[added->id] = key;
    before.emplace_back(added->id, partition.recorded.segment(added->id));
  } else if (const auto* update = std::get_if<broker::RemoteSegmentUpdate>(&record.change)) {
    before.emplace_back(update->segment, partition.recorded.segment(update->segment));
  } else if (const auto* start = std::get_if<broker::RemoteLogStart>(&record.change)) {
    start_recorded(record, *start, partition);
  } else if (std::holds_alternative<broker::RemotePartitionDeletion>(record.change)) {
    deletes_.expect(cluster_.metadata.image().find(key.topic) == nullptr, "topic_exists", log_subject(partition.name),
                    "broker {} deletes the remote segments of {}, although its topic exists", record.broker, partition.name);
    before.assign(partition.recorded.segments().begin(), partition.recorded.segments().end());
  }
  broker::replay_remote_record(record, partition.recorded);
  for (const auto& [id, former] : before) {
    const broker::RemoteSegmentRef current = partition.recorded.segment(id);
    if (!is_finished_copy(former) && is_finished_copy(current)) copy_finished(record.partition, *current, partition);
    if (!is_finished_copy(former) || is_finished_copy(current)) continue;
    deletion_started(key, *former, partition);
    const auto* const update = std::get_if<broker::RemoteSegmentUpdate>(&record.change);
    if (update != nullptr && update->metadata_offset == no_offset) check_cause(record.partition, former->end_offset, partition);
  }
}

void TierMonitor::start_recorded(const broker::RemoteMetadataRecord& record, const broker::RemoteLogStart& start,
                                 Partition& partition) {
  const PartitionMonitor* const monitor = cluster_.find({record.partition.topic_id, record.partition.partition});
  if (monitor == nullptr || cluster_.metadata.image().find(record.partition.topic_id) == nullptr) return;
  const bool disables = start.deletion.cause == broker::DeletionCause::tiering_disabled;
  const Offset end = start.deletion.end;
  const Offset limit = std::max(monitor->log_start_max(), disables ? partition.local_start_max : Offset{0});
  deletes_.expect(end <= limit, "start_too_high", log_subject(partition.name),
                  "broker {} records the deletion of {} below {}, but no replica has deleted beyond {}", record.broker,
                  partition.name, end, limit);
  if (!disables) return check_cause(record.partition, end, partition);
  if (start.metadata_offset >= partition.recorded.fence()) partition.disabled_end = std::max(partition.disabled_end, end);
}

// The moves of an undamaged replica's log start are checked when they happen.
void TierMonitor::check_cause(const broker::RemotePartitionId& id, Offset end, const Partition& partition) const {
  if (!partition.had_damaged_replica || partition.had_retention || end <= partition.disabled_end) return;
  const auto requested = cluster_.scope.deletable_below(id.topic, id.partition);
  deletes_.expect(!requested || end <= *requested, "no_cause", log_subject(partition.name),
                  "the remote records of {} below {} are deleted without retention or a request", partition.name, end);
}

void TierMonitor::damaged_replica(raft::PartitionKey key, const log::LogConfig& config, Offset local_start, bool leads) {
  if (!config.remote_storage && !partitions_.contains(key)) return;
  Partition& partition = partitions_[key];
  partition.had_damaged_replica = true;
  partition.had_damaged_leader = partition.had_damaged_leader || leads;
  partition.had_retention = partition.had_retention || config.retention_ms >= 0 || config.retention_bytes >= 0;
  partition.local_start_max = std::max(partition.local_start_max, local_start);
}

void TierMonitor::log_start_advanced(raft::PartitionKey key, const log::LogConfig& config, LeaderEpoch epoch) {
  Partition& partition = partitions_[key];
  partition.start_moved_in = epoch;
  partition.had_retention = partition.had_retention || config.retention_ms >= 0 || config.retention_bytes >= 0;
}

Offset TierMonitor::disabled_end(raft::PartitionKey key) const {
  const auto found = partitions_.find(key);
  return found == partitions_.end() ? Offset{0} : found->second.disabled_end;
}

const sim::Extents* TierMonitor::find_object(const std::string& key_without_cluster) {
  const sim::S3Bucket::Objects& objects = store_.bucket().objects();
  auto found = objects.find(key_prefix_ + key_without_cluster);
  if (found == objects.end()) {
    found = std::ranges::find_if(objects, [&](const auto& one) { return one.first.ends_with(key_without_cluster); });
  }
  if (found == objects.end()) return nullptr;
  key_prefix_ = found->first.substr(0, found->first.size() - key_without_cluster.size());
  return &found->second.bytes;
}

void TierMonitor::copy_finished(const broker::RemotePartitionId& id, const broker::RemoteSegment& segment,
                                Partition& partition) {
  const raft::PartitionKey key{id.topic_id, id.partition};
  ++measures_.segments_uploaded;
  // The objects of a deleted topic may go at any time.
  if (cluster_.metadata.image().find(key.topic) == nullptr) return;
  const std::string what = fmt::format("broker {} recorded a copy of {} from {} to {}", segment.broker, partition.name,
                                       segment.start_offset, segment.end_offset - 1);
  const sim::Extents* data = nullptr;
  for (const broker::SegmentObject object : broker::segment_objects) {
    const std::string name = broker::object_key("", id, segment, object);
    const sim::Extents* const bytes = find_object(name);
    if (!copies_.expect(bytes != nullptr, "object_missing", log_subject(partition.name), "{}, but the store has no object {}",
                        what, name))
      return;
    if (object == broker::SegmentObject::data) data = bytes;
  }
  if (data == nullptr) return;
  std::vector<RemoteBatch> batches = parse_remote_batches(*data);
  PartitionMonitor& monitor = cluster_.monitor(key, id.topic);
  const bool may_have_gaps = monitor.is_compacted() || partition.had_damaged_leader;
  RemoteBatch whole{.header = {.base = segment.start_offset, .end = segment.start_offset, .epoch = no_epoch}};
  for (const RemoteBatch& batch : batches) {
    const bool follows = batch.header.base == whole.header.end || may_have_gaps;
    if (!copies_.expect(follows && monitor.was_written(batch.header), "foreign_batch", log_subject(partition.name),
                        "{}, but no leader wrote its batch at offset {} of epoch {}", what, batch.header.base,
                        batch.header.epoch)) {
      return;
    }
    whole.header.end = batch.header.end;
    whole.bytes += batch.bytes;
    whole.max_timestamp_ms = std::max(whole.max_timestamp_ms, batch.max_timestamp_ms);
  }
  const bool is_complete = (whole.header.end == segment.end_offset || may_have_gaps) &&
                           std::cmp_equal(whole.bytes, data->size()) && data->size() == segment.size_bytes;
  copies_.expect(is_complete, "incomplete", log_subject(partition.name),
                 "{} with {} bytes, but the object has {} bytes, and {} of them are intact batches up to offset {}", what,
                 segment.size_bytes, data->size(), whole.bytes, whole.header.end);
  copies_.expect(whole.max_timestamp_ms <= segment.max_timestamp_ms, "timestamp", log_subject(partition.name),
                 "{} with the max timestamp {}, but a batch has {}", what, segment.max_timestamp_ms, whole.max_timestamp_ms);
  copies_.expect(segment.end_offset <= monitor.high_watermark_max(), "uncommitted", log_subject(partition.name),
                 "{}, but no leader has committed more than {}", what, monitor.high_watermark_max());
  if (batches.empty()) return;
  if (partition.had_damaged_leader) {  // the copy also stands for lost offsets at its ends
    batches.front().header.base = segment.start_offset;
    batches.back().header.end = segment.end_offset;
  }
  partition.copies.add(segment.id, std::move(batches));
}

void TierMonitor::deletion_started(raft::PartitionKey key, const broker::RemoteSegment& segment, Partition& partition) {
  ++measures_.segments_deleted;
  partition.copies.deletion_started(segment.id);
  const PartitionMonitor* const monitor = cluster_.find(key);
  if (monitor == nullptr || !is_tiered_now(key)) return;
  for (const auto& [node, log, local_start] : monitor->in_sync_logs()) {
    const Offset from = std::max(segment.start_offset, monitor->log_start_max());
    const Offset to = std::min({segment.end_offset, local_start, log->end});
    const Offset missing = partition.copies.copied_end(*log, from, to, CopyFilter::live);
    deletes_.expect(missing >= to, "last_copy", log_subject(partition.name),
                    "the only copy of offset {} of {} is being deleted, but broker {} has its records locally only from {}",
                    missing, partition.name, node, local_start);
  }
}

// ---- objects ----

broker::RemoteSegmentRef TierMonitor::owner_of(std::string_view key) const {
  const auto name = broker::parse_object_name(key.substr(key.rfind('/') + 1));
  const auto owner = name ? segment_partitions_.find(name->segment) : segment_partitions_.end();
  if (!name || owner == segment_partitions_.end() || cluster_.metadata.image().find(owner->second.topic) == nullptr)
    return nullptr;
  broker::RemoteSegmentRef segment = partitions_.at(owner->second).recorded.segment(name->segment);
  return is_finished_copy(segment) ? segment : nullptr;
}

void TierMonitor::removing_object(const std::string& key) const {
  if (!is_checked()) return;
  deletes_.expect(owner_of(key) == nullptr, "object_removed", {.item = key},
                  "the object {} is deleted or replaced while its copy is recorded as finished", key);
}

// ---- replicas ----

void TierMonitor::relies_on_store(const TieredReplica& replica, Offset from, Offset to, Reliance reliance) {
  const PartitionMonitor* const monitor = cluster_.find(replica.key);
  if (!is_checked() || monitor == nullptr || cluster_.metadata.image().find(replica.key.topic) == nullptr) return;
  Offset& local_start_max = partitions_[replica.key].local_start_max;
  local_start_max = std::max(local_start_max, to);
  from = std::max(from, monitor->log_start_max());
  if (from >= to) return;
  const bool deletes = reliance == Reliance::deletes;
  const bool is_in_sync = std::ranges::count(monitor->in_sync_logs(), &replica.log, &PartitionMonitor::InSyncLog::log) > 0;
  const CopyFilter filter = deletes && is_in_sync && is_tiered_now(replica.key) ? CopyFilter::live : CopyFilter::deleted_too;
  const Offset missing = copies_of(replica.key).copied_end(replica.log, from, to, filter);
  deletes_.expect(missing >= to, "no_copy", tiered_subject(replica),
                  "{} {} the local records of {} below {}, but no recorded copy has offset {} in epoch {}", replica.node,
                  deletes ? "deletes" : "lacks", replica.files.path(), to, missing, replica.log.epoch_before(missing + 1));
}

Offset TierMonitor::add_remote_producers(const TieredReplica& replica, LastBatches& last) const {
  LastBatches remote;
  for (Offset offset = replica.log.start; offset < replica.local_start;) {
    const RemoteBatch* const batch = copies_of(replica.key).find(replica.log, offset, CopyFilter::deleted_too);
    if (batch == nullptr || !is_checked()) return replica.local_start;
    if (batch->sequenced) remote[batch->sequenced->first] = batch->sequenced->second;
    offset = batch->header.end;
  }
  last.merge(remote);
  return replica.log.start;
}

// Each deleted batch must be too old, or be followed by `retention.bytes`. As in Kafka, overlapping copies may count in full.
void TierMonitor::check_expiry(const TieredReplica& leader, const LogStartMove& expiry) {
  if (!is_checked()) return;
  const log::LogConfig& config = leader.config;
  std::vector<RemoteBatch> batches;
  std::int64_t bytes_left = copies_of(leader.key).surplus_bytes(leader.log, expiry.from);
  for (Offset offset = expiry.from; offset < leader.log.end; offset = batches.back().header.end) {
    const std::optional<RemoteBatch> batch = batch_in_either_tier(leader, copies_of(leader.key), offset);
    if (!batch) return;  // other invariants report the gap
    bytes_left += batches.emplace_back(*batch).bytes;
  }
  deletes_.expect(expiry.to <= expiry.high_watermark, "uncommitted", tiered_subject(leader),
                  "{} deletes the records of {} below {}, but its high watermark is {}", expiry.node, leader.files.path(),
                  expiry.to, expiry.high_watermark);
  for (const RemoteBatch& batch : batches) {
    if (batch.header.base >= expiry.to) break;
    bytes_left -= batch.bytes;
    const bool is_large = config.retention_bytes >= 0 && bytes_left >= config.retention_bytes;
    const bool is_old =
        config.retention_ms >= 0 && (!expiry.now_ms || *expiry.now_ms - batch.max_timestamp_ms > config.retention_ms);
    if (!deletes_.expect(is_large || is_old, "retained", tiered_subject(leader),
                         "{} deletes offset {} of {}, which retention.ms={} and retention.bytes={} keep", expiry.node,
                         batch.header.base, leader.files.path(), config.retention_ms, config.retention_bytes)) {
      return;
    }
  }
}

// ---- progress ----

TierMonitor::Backlog TierMonitor::backlog_of(const TieredReplica& leader) const {
  Backlog backlog{.from = leader.local_start, .to = leader.local_start};
  if (leader.config.remote_copy_disabled) return backlog;
  for (const std::string& entry : entries_of(leader.files.disk(), leader.files.path())) {
    const auto name = log::parse_segment_file_name(entry);
    if (name && name->suffix == ".log" && name->base <= leader.stable_end) backlog.to = std::max(backlog.to, name->base);
  }
  backlog.from = std::min(backlog.to, copies_of(leader.key).copied_end(leader.log, backlog.from, backlog.to, CopyFilter::live));
  return backlog;
}

void TierMonitor::sample(Instant now) {
  if (!is_checked()) return;
  for_each_leader_([&](const TieredReplica& leader) {
    const Backlog backlog = backlog_of(leader);
    std::map<Offset, Instant>& waiting = partitions_[leader.key].waiting;
    if (backlog.from == backlog.to) return waiting.clear();
    waiting.erase(waiting.begin(), waiting.upper_bound(backlog.from));
    waiting.try_emplace(backlog.to, now);
    measures_.upload_lag_records = std::max(measures_.upload_lag_records, backlog.to.value() - backlog.from.value());
    measures_.upload_lag_time = std::max(measures_.upload_lag_time, now - waiting.begin()->second);
  });
}

std::optional<std::string> TierMonitor::pending_upload() const {
  std::optional<std::string> pending;
  if (!is_checked()) return pending;
  for_each_leader_([&](const TieredReplica& leader) {
    const Backlog backlog = backlog_of(leader);
    if (backlog.from == backlog.to || leader.config.remote_copy_lag_ms != 0) return;  // that setting delays uploads
    pending = fmt::format("{} has not uploaded the offsets {} to {} of {}", leader.node, backlog.from, backlog.to - 1,
                          leader.files.path());
  });
  return pending;
}

std::optional<std::string> TierMonitor::garbage() const {
  if (!is_checked()) return std::nullopt;
  if (store_.pending_writes() > 0) return "brokers keep writing to the store";
  const sim::S3Bucket& bucket = store_.bucket();
  if (!bucket.uploads().empty())
    return fmt::format("a multipart upload of {} is unfinished", bucket.uploads().begin()->first.first);
  for (const auto& [key, object] : bucket.objects()) {
    if (owner_of(key) == nullptr) return fmt::format("the object {} belongs to no recorded copy of an existing topic", key);
  }
  std::map<raft::PartitionKey, Offset> log_starts;
  for_each_leader_([&](const TieredReplica& leader) { log_starts[leader.key] = leader.log.start; });
  for (const auto& [key, partition] : partitions_) {
    // A leader that is replaced may have moved the log start without recording the cause. Its successor must keep the copies.
    const raft::PartitionImage* const current = cluster_.metadata.image().find(key);
    const bool knows_cause = !partition.had_damaged_leader && current != nullptr &&
                             partition.start_moved_in.value_or(current->leader_epoch) == current->leader_epoch;
    for (const auto& [id, segment] : partition.recorded.segments()) {
      std::string_view reason;
      const bool is_below_start = log_starts.contains(key) && segment->end_offset <= log_starts[key];
      if (is_below_start && (knows_cause || partition.recorded.has_deletion_of(*segment))) reason = "it is below the log start";
      if (!is_finished_copy(segment)) reason = "its upload or deletion has not finished";
      if (!is_tiered_now(key)) reason = "its topic is deleted or has no remote storage";
      if (reason.empty()) continue;
      return fmt::format("the copy of {} from {} to {} is still recorded, although {}", partition.name, segment->start_offset,
                         segment->end_offset - 1, reason);
    }
  }
  return std::nullopt;
}

TierMeasures TierMonitor::measures() const {
  TierMeasures measures = measures_;
  const sim::BucketCounts& counts = store_.bucket().counts();
  measures.requests = store_.requests();
  measures.failed_requests = store_.failed_requests();
  measures.bytes_written = counts.bytes_written;
  measures.bytes_read = counts.bytes_read;
  measures.objects = store_.bucket().objects().size();
  measures.bytes_stored = counts.bytes_stored;
  measures.bytes_stored_max = counts.bytes_stored_max;
  return measures;
}

}  // namespace squall::scenarios
