#include "sim/features/records/reader.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {

void note_read_keys(PartitionHistory& history, std::span<const client::ConsumedRecord> records,
                    std::span<const ObservedRecord> observed) {
  CompactedKeys* const keys = history.compacted_keys();
  for (std::size_t at = 0; keys != nullptr && at < records.size(); ++at) {
    const ByteView key = records[at].record.key.value_or(ByteView{});
    if (key.size() != sizeof(std::int64_t) || observed[at].state != TagState::intact) continue;  // no workload's record
    if (observed[at].tag.workload == preload_workload) continue;                                 // no record replaces it
    const std::int64_t offset = observed[at].offset;
    keys->seen(load_be<std::int64_t>(key.data()), offset, offset < history.lost_from(records.front().fetch_sent));
  }
}

Reader::Reader(Cluster& cluster, ClusterModel& model, HistoryChecks& checks, ImpactMeter& impact, client::Consumer& consumer,
               const ClientNode* node)
    : cluster_{cluster},
      model_{model},
      checks_{checks},
      impact_{impact},
      consumer_{consumer},
      node_{node},
      sweep_{node == nullptr} {
  consumer.stamp_fetches_by([&cluster] { return cluster.now(); });
  if (sweep_) return;
  meter_ = &impact.consumer(cluster.plan.workloads[node->workload]);
  member_ = &meter_->member(node->name);
  member_->client = &consumer;
  member_->busy = false;
}

Reader::~Reader() {
  if (member_ != nullptr) member_->client = nullptr;
}

void Reader::watch(const client::TopicPartition& partition, PartitionId id) {
  Watched watched{.id = id,
                  .create_time = cluster_.plan.keeps_create_time(partition.topic),
                  .replicated = cluster_.plan.replication_of(partition.topic) > 1,
                  .session = {}};
  watched_[partition] = std::move(watched);
}

void Reader::moved(const client::TopicPartition& partition) {
  ReadSession& session = watched_.at(partition).session;
  session.position = -1;
  session.last.clear();
  const auto position = consumer_.position(partition);
  if (meter_ != nullptr && position) meter_->seeked(partition, position->value(), cluster_.now());
}

void Reader::thrown_out(const client::TopicPartition& partition) {
  if (model_.quiet.had_injected_error(node_->node, protocol::ErrorCode::offset_out_of_range))
    checks_.error_injected(node_->name, out_of_range_error);
  Watched& watched = watched_.at(partition);
  const auto start = consumer_.position(partition);
  if (start) impact_.saw_log_start(watched.id, start->value());
  checks_.thrown_out({.partition = watched.id,
                      .position = watched.session.position,
                      .log_start = start ? start->value() : -1,
                      .begun = watched.session.begun,
                      .at = cluster_.now(),
                      .node = node_->name});
  moved(partition);
}

Offset Reader::first_offset(const client::TopicPartition& partition) const {
  const WorkloadPlan& workload = cluster_.plan.workloads[node_->workload];
  if (!workload.from_earliest || workload.reads_preload) return Offset{0};
  // The members of a group share their positions, so either all of them have read the existing data, or none has.
  const auto reads_for_group = [&](const WorkloadPlan& other) {
    return other.reads_preload && other.group && other.group->name == workload.group->name && other.uses(partition.topic);
  };
  if (workload.group && std::ranges::any_of(cluster_.plan.workloads, reads_for_group)) return Offset{0};
  const PartitionHistory& history = model_.history.partition(watched_.at(partition).id);
  return Offset{std::max(history.preload().end(), history.inherited_preload_end())};
}

std::uint64_t Reader::seen(const client::TopicPartition& partition) const { return watched_.at(partition).seen; }

void Reader::met_corruption(const client::TopicPartition& partition) {
  const Watched& watched = watched_.at(partition);
  const PartitionHistory& history = model_.history.partition(watched.id);
  std::string_view fault;
  const auto state = cluster_.view().partition(history.topic(), history.partition());
  for (const ServerNode& server : cluster_.servers) {
    const bool is_replica = !state || std::ranges::count(state->replicas, server.plan->id) > 0;
    if (is_replica && model_.quiet.had_disk_errors(server.node)) fault = "the disk of a replica returned errors";
  }
  if (model_.atlas.metadata_destroyed()) fault = "the metadata was destroyed";
  if (model_.atlas.was_damaged_anywhere(fmt::format("{}-{}", history.topic(), history.partition())))
    fault = "a fault damaged a replica";
  checks_.met_corruption(watched.id, sweep_ ? cluster_.now() : watched.session.begun, fault);
}

void Reader::observe(std::span<const client::ConsumedRecord> records) {
  while (!records.empty()) {
    const client::TopicPartition* partition = records.front().partition;
    const auto end = std::ranges::find_if(records, [&](const auto& one) { return one.partition != partition; });
    const auto length = static_cast<std::size_t>(end - records.begin());
    observe_run(records.first(length));
    records = records.subspan(length);
  }
}

void Reader::observe_run(std::span<const client::ConsumedRecord> records) {
  const client::TopicPartition& partition = *records.front().partition;
  Watched& watched = watched_.at(partition);
  batch_.clear();
  for (const client::ConsumedRecord& record : records) {
    ObservedRecord observed{.offset = record.record.offset.value(), .timestamp_ms = record.record.timestamp_ms, .tag = {}};
    checks_.identify(watched.id, record.record.value.value_or(ByteView{}), observed);
    batch_.push_back(observed);
  }
  watched.seen += batch_.size();
  const client::LeaderNews& news = *records.front().news;
  const bool may_be_new_leader = news.leader_epoch == no_epoch || news.leader_epoch != watched.told_in;
  // As in Kafka, a broker reports a new log start before it is durable. Only an acknowledged deletion must survive a restart.
  const PartitionHistory& history = model_.history.partition(watched.id);
  const auto stays_deleted = [&](Instant sent, std::int64_t offset) {
    return history.deleted(sent, offset) && !Check{checks_.list(), *find_check("watermarks_monotonic")}.during(sent).is_waived(
                                                "deleted_record_read", history.subject({offset, offset + 1}));
  };
  if (may_be_new_leader && !stays_deleted(records.front().fetch_sent, watched.session.log_start - 1)) {
    watched.session.log_start = -1;
  }
  if (watched.replicated && may_be_new_leader) {
    // A leader that has just been elected may know less of both than the one before it.
    watched.session.high_watermark = -1;
    watched.session.log_start = -1;
  }
  watched.told_in = news.leader_epoch;
  if (news.log_start) impact_.saw_log_start(watched.id, news.log_start->value());
  checks_.read({.partition = watched.id,
                .records = batch_,
                .session = &watched.session,
                .begun = records.front().fetch_sent,
                .at = cluster_.now(),
                .high_watermark = news.high_watermark ? news.high_watermark->value() : -1,
                .log_start = news.log_start ? news.log_start->value() : -1,
                .create_time = watched.create_time,
                .sweep = sweep_});
  note_read_keys(model_.history.partition(watched.id), records, batch_);
  const std::int64_t of_workloads = impact_.read(meter_, partition, watched.id, batch_);
  if (member_ != nullptr) member_->records += of_workloads;
}

}  // namespace squall::scenarios
