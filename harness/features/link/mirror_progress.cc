// How far the mirrors are behind their source: during the run, and at its end.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "harness/features/link/mirror_watch.h"
#include "raft/metadata/links.h"

namespace squall::scenarios {
namespace {

// Settings that decide which records a topic holds. Those about replicas and storage are each cluster's own.
constexpr auto mirrored_topic_settings =
    std::to_array<std::string_view>({"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms",
                                     "min.compaction.lag.ms", "max.compaction.lag.ms", "max.message.bytes"});

std::optional<std::string> own_topic_setting(const raft::MetadataImage& image, const std::string& topic, std::string_view key) {
  const raft::ConfigValues& values = image.config_of(raft::ConfigResource::topic, topic);
  const auto found = values.find(std::string{key});
  return found == values.end() ? std::nullopt : std::optional{found->second};
}

// The node of the partition's leader at the source, and its high watermark.
std::optional<std::pair<NodeIndex, Offset>> source_leader_of(const Cluster& run, const client::TopicPartition& name) {
  for (const ServerNode& server : run.servers) {
    const ServerInspector* const process = run.inspect(server);
    if (process == nullptr || !server.serving) continue;
    for (const ReplicaStatus& status : process->replicas()) {
      if (status.leads && status.topic == name.topic && status.partition == name.partition.value()) {
        return std::pair{server.node, status.high_watermark};
      }
    }
  }
  return std::nullopt;
}

// Of one source replica. After a loss without a later write, this is an ancestor of the batch that was committed last.
CommittedLog::Index last_committed_batch(const MirroredPartition& partition, NodeIndex node) {
  const auto read = partition.source_replicas.find(node);
  return read == partition.source_replicas.end() ? CommittedLog::none : read->second.last;
}

// Whether the topic's retention lets a mirror delete the batches up to `last_deleted`. Unknown settings or clocks allow all.
bool retention_explains(const Cluster& run, const MirroredPartition& partition, CommittedLog::Index last_deleted) {
  const auto blurs_it = [](const FaultSpec& fault) {
    return fault.kind == FaultKind::clock_jump || fault.kind == FaultKind::clock_drift ||
           std::ranges::any_of(fault.step.config, [](const auto& one) { return one.first.contains("retention"); });
  };
  const Plan& plan = run.plan;
  if (std::ranges::any_of(plan.faults, blurs_it) || plan.clock_skew != Duration{} ||
      plan.broker_value("log.retention.minutes") || plan.broker_value("log.retention.hours")) {
    return true;
  }
  const auto setting = [&](const std::string& key, std::string_view fallback = "") {
    return parse_quantity(plan.topic_value(partition.name.topic, key, "log." + key).value_or(std::string{fallback}),
                          Unit::count)
        .value_or(-1);
  };
  const CommittedLog& source = partition.source;
  const PreloadedRecords& preload = source.preload();
  const std::int64_t deleted_end = source.end_of(last_deleted).value();
  const std::int64_t kept_preloaded = std::max<std::int64_t>(0, source.preloaded_end(partition.mirrored).value() - deleted_end);
  std::int64_t kept_bytes = kept_preloaded / preload.batch_records * preload.batch_bytes;
  for (auto at = partition.mirrored; at != last_deleted && CommittedLog::has_entry(at); at = source[at].parent)
    kept_bytes += source[at].batch.bytes;
  // The newest preloaded record is from time zero.
  const Instant committed_at =
      CommittedLog::has_entry(last_deleted)
          ? source[last_deleted].committed_at
          : Instant{} - std::chrono::milliseconds{preload.first_ms + preload.span_ms - preload.timestamp_ms(deleted_end - 1)};
  // A record's timestamp may precede its commit by a delivery timeout.
  Duration age = run.now() - committed_at;
  for (const WorkloadPlan& workload : plan.workloads)
    age += workload.topic == partition.name.topic ? workload.delivery_timeout : Duration{};
  const std::int64_t retention_ms = setting("retention.ms", "604800000");
  return (setting("retention.bytes") >= 0 && kept_bytes >= setting("retention.bytes")) ||
         (retention_ms >= 0 && to_ms(age) >= retention_ms);
}

}  // namespace

Lag MirrorWatch::lag(Instant since) const {
  Lag lag;
  const auto image = destination_.image();
  for (const auto& [directory, partition] : partitions_) {
    const auto mirror = image == nullptr ? std::nullopt : raft::find_mirror(*image, partition.name.topic);
    if (partition.own_from || (mirror && mirror->state == raft::MirrorState::failed)) continue;
    const CommittedLog::Backlog backlog = partition.source.backlog(std::max(partition.mirror_end, partition.source_start));
    Lag own;
    own.records = backlog.records;
    if (backlog.oldest_commit) own.time = run_.now() - std::max(since, *backlog.oldest_commit);
    lag.add(own);
  }
  return lag;
}

std::optional<bool> MirrorWatch::has_copied_preload() const {
  std::optional<bool> copied;
  for (const auto& [directory, partition] : partitions_) {
    const Offset end{partition.source.preload().end()};
    if (end == Offset{0}) continue;
    const Offset mirrored = partition.own_from.value_or(std::max(partition.mirror_end, partition.source_start));
    copied = copied.value_or(true) && mirrored >= end;
  }
  return copied;
}

std::int64_t MirrorWatch::copied_offsets() const {
  std::int64_t sum = 0;
  for (const auto& [server, status] : destination_.replicas()) sum += is_mirrored(status.topic) ? status.log_end.value() : 0;
  return sum;
}

bool MirrorWatch::source_has_open_transaction() {
  read_source();
  return std::ranges::any_of(partitions_, [this](const auto& entry) {
    const MirroredPartition& partition = entry.second;
    const auto leader = source_leader_of(run_, partition.name);
    if (!leader) return false;
    const std::vector<CommittedLog::Step> path = partition.source.path_to(last_committed_batch(partition, leader->first));
    return std::ranges::count(path, CommittedLog::Outcome::open, &CommittedLog::Step::outcome) > 0;
  });
}

std::optional<std::string> MirrorWatch::unfinished_topic(const std::string& topic, const raft::MetadataImage& source,
                                                         const raft::MetadataImage& destination) const {
  const auto original = source.find(topic);
  const auto copy = destination.find(topic);
  const auto mirror = raft::find_mirror(destination, topic);
  if (original == nullptr) return std::nullopt;
  if (copy == nullptr || !mirror) {
    const auto is_active = [&](const std::string& name) {
      return raft::find_link(destination, name)->state == raft::LinkState::active;
    };
    if (std::ranges::none_of(raft::link_names(destination), is_active)) return std::nullopt;
    return fmt::format("the destination has no mirror of {}", topic);
  }
  if (mirror->state != raft::MirrorState::active) return std::nullopt;
  if (mirror->source_topic_id != original->id)
    return fmt::format("the mirror of {} goes on after the topic was re-created", topic);
  if (copy->partitions.size() != original->partitions.size()) {
    return fmt::format("the mirror of {} has {} of {} partitions", topic, copy->partitions.size(), original->partitions.size());
  }
  for (const std::string_view key : mirrored_topic_settings) {
    const auto wanted = own_topic_setting(source, topic, key);
    if (!wanted || own_topic_setting(destination, topic, key) == wanted) continue;
    return fmt::format("the mirror of {} lacks the setting {}={}", topic, key, *wanted);
  }
  return std::nullopt;
}

std::optional<std::string> MirrorWatch::unfinished_replica(const DestinationCluster::Replica& replica,
                                                           const raft::MetadataImage& destination) {
  const ReplicaStatus& status = replica.status;
  const MirroredPartition& partition = *partition_of(status);
  const std::string name = fmt::format("{}'s replica of {}", replica.server->name, partition.name.to_string());
  if (status.high_watermark != status.log_end) {
    return fmt::format("{} ends at offset {}, but its high watermark is {}", name, status.log_end, status.high_watermark);
  }
  const auto mirror = raft::find_mirror(destination, status.topic);
  if (!mirror || mirror->state != raft::MirrorState::active) return std::nullopt;
  const auto leader = source_leader_of(run_, partition.name);
  if (!leader) return std::nullopt;  // the source's own checks judge that
  const CommittedLog::Index head = last_committed_batch(partition, leader->first);
  if (head != CommittedLog::none && !partition.source.contains(head, partition.mirrored) &&
      status.log_start < partition.source.end_of(partition.mirrored)) {
    return fmt::format("{} has records that the source has lost, but the mirror has not stopped", name);
  }
  if (status.log_end == leader->second) return std::nullopt;
  return fmt::format("{} ends at offset {}, but the source's high watermark is {}", name, status.log_end, leader->second);
}

std::optional<std::string> MirrorWatch::unfinished() {
  if (const ServerNode* server = destination_.missing_server()) return server->name + " is not serving";
  compare();
  const auto source = run_.newest_image();
  const auto destination = destination_.image();
  if (source == nullptr || destination == nullptr) return "a cluster has no metadata";
  const std::vector<DestinationCluster::Replica> replicas = destination_.replicas();
  for (const std::string& topic : run_.plan.link->topics) {
    if (auto why = unfinished_topic(topic, *source, *destination)) return why;
    const auto copy = destination->find(topic);
    for (std::size_t index = 0; copy != nullptr && index < copy->partitions.size(); ++index) {
      const raft::PartitionImage& partition = copy->partitions[index];
      std::vector<Offset> ends;
      for (const DestinationCluster::Replica& replica : replicas) {
        if (replica.status.topic != topic || std::cmp_not_equal(replica.status.partition, index)) continue;
        if (auto why = unfinished_replica(replica, *destination)) return why;
        ends.push_back(replica.status.log_end);
      }
      const bool is_whole = partition.leader != no_node && partition.in_sync_replicas.size() == partition.replicas.size() &&
                            ends.size() == partition.replicas.size() && std::ranges::min(ends) == std::ranges::max(ends);
      if (!is_whole) return fmt::format("{}/{} lacks a leader or a full ISR at the destination", topic, index);
    }
  }
  return std::nullopt;
}

void MirrorWatch::judge_end() {
  compare(true);
  const auto source = run_.newest_image();
  const auto destination = destination_.image();
  for (const std::string& topic : run_.plan.link->topics) {
    const auto mirror = raft::find_mirror(*destination, topic);
    if (!mirror || mirror->state != raft::MirrorState::failed) continue;
    const auto original = source->find(topic);
    const bool lost_records = std::ranges::any_of(
        partitions_, [&](const auto& one) { return one.second.name.topic == topic && one.second.source_lost_records; });
    const bool is_explained =
        lost_records || original == nullptr || original->id != mirror->source_topic_id || model_.quiet.had_data_destroyed();
    checks_.catches_up.expect(is_explained, "failed", {.topic = topic},
                              "the mirror of {} has failed, but its source lost nothing: {}", topic, mirror->reason);
  }
  for (const auto& [server, status] : destination_.replicas()) {
    if (!is_mirrored(status.topic) || may_be_compacted(status.topic)) continue;
    const MirroredPartition& partition = *partition_of(status);
    const CommittedLog::Index last_deleted = partition.source.cut(partition.mirrored, status.log_start);
    if (!partition.own_from && status.log_start > partition.source_start && last_deleted != CommittedLog::none) {
      checks_.prefix.expect(retention_explains(run_, partition, last_deleted), "early_deletion", partition.subject(),
                            "{} has deleted the records of {} below offset {}, which its retention and the source keep",
                            server->name, partition.name.to_string(), status.log_start);
    }
  }
}

}  // namespace squall::scenarios
