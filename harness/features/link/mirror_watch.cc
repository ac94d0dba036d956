#include "harness/features/link/mirror_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "harness/features/link/cutover_rules.h"
#include "harness/targets/disk_loader.h"
#include "log/topic_partition.h"
#include "raft/metadata/links.h"
#include "raft/metadata/metadata_image.h"
#include "runtime/events.h"

namespace squall::scenarios {
namespace {

// The newest image of the running servers can be older than the operator's response, because a server that starts replays its
// metadata log. Such an image lacks topics or has old leader epochs.
bool shows_finished_cutover(const raft::MetadataImage& image) {
  return std::ranges::any_of(raft::link_names(image), [&](const std::string& link) {
    const std::vector<std::string> topics = raft::mirror_topics(image, link);
    const auto is_writable = [&](const std::string& topic) {
      return protocol::is_writable(raft::find_mirror(image, topic)->state);
    };
    if (topics.empty()) return raft::find_link(image, link)->state == raft::LinkState::stopped;
    return std::ranges::all_of(topics, is_writable);
  });
}

}  // namespace

bool MirrorWatch::is_mirrored(std::string_view topic) const { return std::ranges::count(run_.plan.link->topics, topic) > 0; }

bool MirrorWatch::may_be_compacted(std::string_view topic) const {
  const auto changes_policy = [](const FaultSpec& fault) {
    return std::ranges::any_of(fault.step.config, [](const auto& one) { return one.first.ends_with("cleanup.policy"); });
  };
  return run_.plan.topic_value(topic, "cleanup.policy", "log.cleanup.policy").value_or("").contains("compact") ||
         std::ranges::any_of(run_.plan.faults, changes_policy);
}

MirroredPartition* MirrorWatch::partition_named(std::string_view directory) {
  if (const auto known = partitions_.find(directory); known != partitions_.end()) return &known->second;
  const auto name = log::parse_directory_name(directory);
  if (!name || !is_mirrored(name->topic)) return nullptr;
  return &partitions_.emplace(directory, MirroredPartition{.name = {name->topic, name->partition}}).first->second;
}

MirroredPartition* MirrorWatch::partition_of(const ReplicaStatus& replica) {
  return is_mirrored(replica.topic) ? partition_named(fmt::format("{}-{}", replica.topic, replica.partition)) : nullptr;
}

const MirroredPartition* MirrorWatch::find(const client::TopicPartition& name) const {
  const auto found = partitions_.find(fmt::format("{}-{}", name.topic, name.partition));
  return found == partitions_.end() ? nullptr : &found->second;
}

void MirrorWatch::start() {
  is_started_ = true;
  for (const TopicPlan& topic : run_.plan.topics) {
    if (!is_mirrored(topic.name)) continue;
    for (std::int32_t index = 0; index < topic.partitions; ++index) {
      CommittedLog& source = partition_named(fmt::format("{}-{}", topic.name, index))->source;
      if (topic.is_preloaded()) source.set_preload(run_.target.disk_loader()->records_of(topic.name));
    }
  }
  read_source();
}

void MirrorWatch::event(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  const bool concerns_log = event.name == high_watermark_moved || event.name == leader_elected ||
                            event.name == log_start_moved || event.name == log_truncated || event.name == log_recovered ||
                            event.name == log_removed || event.name == log_moved ||
                            (event.name == records_appended && run_.server_at(event.node) == nullptr);
  MirroredPartition* const partition = concerns_log ? partition_named(event.text("partition").value_or("")) : nullptr;
  if (partition == nullptr || !is_started_) return;
  if (run_.server_at(event.node) != nullptr) return source_event(event, *partition);
  if (event.name == records_appended) {
    const Offset gap_end = std::min(Offset{event.number("first").value_or(0)}, partition->source_start);
    if (const CommittedLog& source = partition->source; gap_end > partition->appended_end && !partition->own_from) {
      const std::int64_t skipped =
          source.records_missing(source.cut(source.head(), gap_end), source.cut(source.head(), partition->appended_end));
      partition->skipped += skipped;
      if (partition->appended_end > Offset{0}) partition->skipped_later += skipped;
      if (skipped > 0) partition->skipped_end = gap_end;
    }
    partition->appended_end = std::max(partition->appended_end, Offset{event.number("last").value_or(-1) + 1});
  }
  if (event.name != high_watermark_moved) return;
  partition->mirror_end = std::max(partition->mirror_end, Offset{event.number("offset").value_or(0)});
}

void MirrorWatch::source_event(const runtime::ProductEvent& event, MirroredPartition& partition) {
  using enum runtime::EventName;
  const Offset offset{event.number("offset").value_or(0)};
  if (event.name == high_watermark_moved) {
    read_source_replica(partition, event.node, offset);
  } else if (event.name == log_start_moved) {
    partition.source_start = std::max(partition.source_start, offset);
  } else if (event.name == leader_elected) {
    const Offset log_end{event.number("log_end").value_or(0)};
    if (log_end < partition.source.end_of(partition.source.head())) partition.source_lost_records = true;
  } else {
    partition.source_replicas.erase(event.node);
  }
}

// A batch is read when it is committed, because a cleaner or a fault may change it at any later time.
void MirrorWatch::read_source_replica(MirroredPartition& partition, NodeIndex node, Offset until) {
  const ServerInspector* const process = run_.inspect(run_.servers[node]);
  if (process == nullptr) return;
  MirroredPartition::SourceReplica& replica = partition.source_replicas[node];
  if (replica.path.empty()) {
    for (const ReplicaStatus& status : process->replicas()) {
      if (status.topic == partition.name.topic && status.partition == partition.name.partition.value())
        replica.path = status.path;
    }
  }
  if (replica.path.empty() || until <= replica.cursor.next) return;
  const PreloadedRecords& preload = partition.source.preload();
  if (replica.cursor.next.value() < preload.end() && !CommittedLog::has_entry(replica.last)) {
    const auto intact = run_.target.disk_loader()->intact_ranges(preload.topic, node, replica.path, replica.cursor.next);
    if (!intact.empty()) {
      replica.last = partition.source.preloaded_until(std::min(until, Offset{intact.back().end}));
      replica.cursor = {.next = partition.source.end_of(replica.last)};
      if (until.value() <= intact.back().end) return;
    }
  }
  const ByteBuffer batches = run_.inspector->read_log(node, replica.path, replica.cursor, until);
  const CommittedLog::Index head = partition.source.head();
  replica.last = partition.source.add(batches, replica.last, run_.now());
  // An unclean leader may have as many records as were committed, but others.
  if (!partition.source.contains(partition.source.head(), head)) partition.source_lost_records = true;
}

// A replica's first high watermark has no event.
void MirrorWatch::read_source() {
  for (const ServerNode& server : run_.servers) {
    const ServerInspector* const process = run_.inspect(server);
    if (process == nullptr || !server.serving || !run_.target.has_process(server.node)) continue;
    for (const ReplicaStatus& status : process->replicas()) {
      MirroredPartition* const partition = partition_of(status);
      if (partition == nullptr) continue;
      partition->source_start = std::max(partition->source_start, status.log_start);
      read_source_replica(*partition, server.node, status.high_watermark);
    }
  }
}

CommittedLog::Comparison MirrorWatch::compare_files(const CommittedLog& source, const DestinationCluster::Replica& replica) {
  const ReplicaStatus& status = replica.status;
  const NodeIndex node = replica.server->node;
  const auto read = [&](Offset from, Offset until) {
    LogCursor cursor{.next = from};
    return from < until ? run_.inspector->read_log(node, status.path, cursor, until) : ByteBuffer{};
  };
  std::vector<PreloadedRange> intact;
  if (source.preload().batches > 0 && status.log_start < status.log_end) {
    intact = run_.target.disk_loader()->intact_ranges(source.preload().topic, node, status.path, status.log_start);
    std::erase_if(intact, [&](const PreloadedRange& one) { return one.from >= status.log_end.value(); });
  }
  PreloadedRange held = intact.empty() ? PreloadedRange{} : intact.front();
  held.end = std::min(held.end, status.log_end.value());
  const bool starts_changed = !read(status.log_start, Offset{held.from}).empty();
  if (starts_changed || intact.size() > 1) {
    return {.problem = fmt::format("lacks the preloaded batch at offset {}, or has changed it",
                                   starts_changed ? status.log_start.value() : held.end)};
  }
  const ByteBuffer batches = read(std::max(status.log_start, Offset{held.end}), status.log_end);
  return source.compare(batches, status.log_start, may_be_compacted(status.topic), held);
}

CommittedLog::Comparison MirrorWatch::compare_replica(MirroredPartition& partition,
                                                      const DestinationCluster::Replica& replica) {
  const ReplicaStatus& status = replica.status;
  const std::string name = fmt::format("{}'s replica of {}", replica.server->name, partition.name.to_string());
  CommittedLog::Comparison found = compare_files(partition.source, replica);
  const Subject subject{.topic = status.topic, .partition = status.partition, .server = replica.server->plan->id};
  const Check& check = checks_.prefix;
  check.expect(!found.problem, "differs", subject, "{} {}", name, found.problem.value_or(""));
  check.expect(!found.first_local || (allows_local_batches_ && found.first_local >= partition.own_from), "foreign_batch",
               subject, "{} has a batch at offset {} that the source never committed", name,
               found.first_local.value_or(no_offset));
  const auto view = destination_.view().partition(status.topic, status.partition);
  const MirroredRecords records{.end = partition.source.end_of(found.last),
                                .high_watermark = status.high_watermark,
                                .is_current_leader = status.leads && view && view->leader_epoch == status.leader_epoch};
  check.expect(!partition.own_from || ends_by_cutover(records, *partition.own_from), "beyond_cutover", subject,
               "{} has the source's records up to offset {}, but the mirror stopped at {}", name,
               partition.source.end_of(found.last), partition.own_from.value_or(no_offset));
  check.expect(status.log_start <= partition.source_start || run_.plan.has_retention(status.topic), "log_start", subject,
               "{} starts at offset {}, but the source has deleted only the records below {}", name, status.log_start,
               partition.source_start);
  // A leader that skips to the source's log start raises its high watermark without its followers, and commits nothing.
  if (status.high_watermark > status.log_start) partition.mirror_end = std::max(partition.mirror_end, status.high_watermark);
  if (!partition.own_from && partition.source.end_of(found.last) > partition.source.end_of(partition.mirrored)) {
    partition.mirrored = found.last;
  }
  return found;
}

void MirrorWatch::compare(bool all) {
  read_source();
  for (const DestinationCluster::Replica& replica : destination_.replicas()) {
    MirroredPartition* const partition = partition_of(replica.status);
    if (partition == nullptr) continue;
    const std::pair range{replica.status.log_start, replica.status.log_end};
    if (std::exchange(partition->compared[replica.server->node], range) != range || all)
      (void)compare_replica(*partition, replica);
  }
}

bool MirrorWatch::find_cutover_offsets() {
  const auto image = destination_.image();
  if (image == nullptr || !shows_finished_cutover(*image)) return false;
  read_source();
  for (const DestinationCluster::Replica& replica : destination_.replicas()) {
    const ReplicaStatus& status = replica.status;
    MirroredPartition* const partition = partition_of(status);
    if (partition == nullptr || partition->own_from || !status.leads) continue;
    if (status.leader_epoch !=
        destination_.view().partition(status.topic, status.partition).value_or(PartitionView{}).leader_epoch) {
      continue;
    }
    const CommittedLog::Comparison found = compare_replica(*partition, replica);
    const CommittedLog& source = partition->source;
    partition->own_from = found.first_local.value_or(status.log_end);
    // Retention or compaction may have removed the last mirrored batches.
    const CommittedLog::Index of_head = source.cut(source.head(), *partition->own_from);
    partition->mirrored = source.contains(of_head, found.last) ? of_head : found.last;
  }
  return std::ranges::all_of(partitions_, [&](const auto& entry) {
    const MirroredPartition& partition = entry.second;
    const auto topic = image->find(partition.name.topic);
    return partition.own_from || topic == nullptr || topic->partition(partition.name.partition.value()) == nullptr;
  });
}

}  // namespace squall::scenarios
