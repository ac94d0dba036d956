#include "sim/features/servers/replica_comparison.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>
#include <tuple>
#include <utility>

#include "broker/config/config.h"
#include "core/client/connection.h"
#include "core/client/offsets.h"
#include "core/protocol/messages/describe_quorum.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/shell/snapshot_file.h"
#include "sim/engine/retention_bound.h"
#include "sim/features/compaction/nodes/cleaner_observer.h"
#include "sim/features/quorum/nodes/quorum_checks.h"
#include "sim/features/replication/nodes/replication_invariants.h"
#include "sim/features/servers/stored_segments.h"
#include "sim/features/tiered/nodes/tiered_invariants.h"
#include "sim/model/invariant_scope.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view comparing_replicas_phase = "comparing replicas";
constexpr Duration committed_request_limit = std::chrono::seconds{10};

Offset request_metadata_high_watermark(client::Cluster& brokers, Instant deadline) {
  protocol::DescribeQuorumRequest request;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = log_subject(raft::metadata_log_name).topic;
  topic.partitions.emplace_back().partition_index = 0;
  for (std::uint32_t attempts = 0; attempts == 0 || brokers.wait_before_retry(attempts, deadline); ++attempts) {
    const auto connection = brokers.any_connection(deadline);
    if (!connection) continue;
    const auto response = (*connection)->call(request, deadline);
    if (!response || response->topics.empty() || response->topics.front().partitions.empty()) continue;
    const auto& quorum = response->topics.front().partitions.front();
    if (quorum.error_code == 0 && quorum.high_watermark >= 0) return Offset{quorum.high_watermark};
  }
  return no_offset;
}

// Between the replica's high watermark and the later one of its log start and `from`.
std::size_t count_records(const CompactedReplica& replica, Offset from) {
  std::size_t count = 0;
  for (const LoggedBatch& batch : replica.batches) {
    if (batch.base >= std::max(from, replica.log_start) && batch.end <= replica.high_watermark) count += batch.records.size();
  }
  return count;
}

// Replicas delete old segments independently, so each is compared with the one that starts first.
std::vector<std::vector<ReplicaContent>> pairs_with_longest(std::vector<ReplicaContent> contents) {
  std::ranges::sort(contents, {}, [](const ReplicaContent& one) { return std::tie(one.log_start, one.node); });
  std::vector<std::vector<ReplicaContent>> pairs;
  for (std::size_t at = 1; at < contents.size(); ++at) pairs.push_back({contents.front(), contents[at]});
  return pairs;
}

}  // namespace

ReplicaComparison::ReplicaComparison(const AuditScope& scope, RunDriver& driver, CheckList& checks)
    : scope_{scope}, cluster_{scope.cluster}, model_{scope.model}, driver_{driver}, equal_{checks} {
  cluster_.setting_observers.emplace_back([this](std::string_view topic, std::string_view key) {
    if (key.ends_with("cleanup.policy") || key.ends_with("delete.retention.ms")) reconfigured_.emplace(topic);
  });
}

std::optional<ComparedReplicas> ReplicaComparison::run() {
  // After this time, the polled view shows any ISR change that preceded the responses.
  constexpr Duration view_delay = std::chrono::milliseconds{600};
  partitions_.clear();
  result_ = {};
  if (const auto image = cluster_.newest_image()) {
    for (const auto& [name, topic] : image->topics) {
      for (std::int32_t index = 0; const auto view = cluster_.view().partition(name, index); ++index) {
        partitions_.push_back({.topic = name, .index = index, .view = *view});
      }
    }
  }
  driver_.run_control_task(comparing_replicas_phase, final_read_limit,
                           std::bind_front(&ReplicaComparison::request_offsets, this));
  driver_.run_until(comparing_replicas_phase, cluster_.now() + view_delay, nullptr);
  if (driver_.stopped()) return std::nullopt;
  for (const Committed& partition : partitions_) compare_partition(partition);
  if (!cluster_.ensemble.empty()) omit("ZooKeeper's files", "they are not segment files");
  if (!cluster_.znodes_decide) compare_metadata_logs();
  return result_;
}

void ReplicaComparison::request_offsets(runtime::World& world, Instant deadline) {
  client::Cluster brokers{world, cluster_.cluster_options("sweep", committed_request_limit)};
  const auto soon = [&] { return std::min(deadline, world.now() + committed_request_limit); };
  if (!cluster_.znodes_decide && cluster_.servers.size() > 1) {
    metadata_committed_ = request_metadata_high_watermark(brokers, soon());
  }
  for (Committed& one : partitions_) {
    if (one.view.leader == no_node || (one.view.replicas.size() < 2 && !cluster_.plan.may_be_compacted(one.topic))) continue;
    const auto request = [&](client::OffsetSpec spec) {
      const auto found = client::find_offset(brokers, {one.topic, PartitionIndex{one.index}}, spec,
                                             client::IsolationLevel::read_uncommitted, soon());
      return found ? found->offset : no_offset;
    };
    one.start = request(client::OffsetSpec::earliest());
    if (one.start != no_offset) one.end = request(client::OffsetSpec::latest());
  }
  brokers.close();
}

void ReplicaComparison::omit(std::string subject, std::string reason) {
  result_.omissions.push_back({std::move(subject), std::move(reason)});
}

void ReplicaComparison::miss(const Subject& log, std::string subject, std::string reason) {
  if (missed_.empty() && !Check{equal_.list(), recovers_check}.is_waived("isr_incomplete", log)) {
    missed_ = fmt::format("the files of {} were not compared: {}", subject, reason);
  }
  omit(std::move(subject), std::move(reason));
}

void ReplicaComparison::compare_partition(const Committed& partition) {
  const Subject whole{.topic = partition.topic, .partition = partition.index};
  const std::string name = fmt::format("{}/{}", partition.topic, partition.index);
  const auto now = cluster_.view().partition(partition.topic, partition.index);
  if (!now) return omit(name, "deleted meanwhile");
  if (partition.view.replicas.size() < 2) {
    omit(name, "only one replica");
    return compare_only_replica(partition);
  }
  if (partition.view.leader == no_node) return omit(name, "no leader");  // `recovers` has decided that
  if (partition.end == no_offset) return miss(whole, name, "no leader reported a high watermark");
  std::vector<Copy> copies;
  std::vector<ReplicaContent> contents;
  for (const NodeId id : partition.view.replicas) {
    const ServerNode* const server = find_server_node(cluster_, id);
    if (server == nullptr) continue;
    const bool is_in_sync = std::ranges::count(partition.view.in_sync, id) > 0 && std::ranges::count(now->in_sync, id) > 0;
    auto files = SegmentFiles::read(cluster_, *server, fmt::format("{}-{}", partition.topic, partition.index));
    if (!is_in_sync) {
      omit(fmt::format("{} on {}", name, server->name), "not in the ISR");
    } else if (!files) {
      miss(whole, fmt::format("{} on {}", name, server->name), files.error());
    } else if (equal_.skips("content_differs", {.topic = partition.topic, .partition = partition.index, .server = id})) {
      omit(fmt::format("{} on {}", name, server->name), "the check is waived");
    } else {
      contents.push_back(
          {server->name, std::max(partition.start, files->start()), std::min(partition.end, files->end()), files->batches()});
      const Offset required_from = required_start(partition, *server, files->start());
      check_complete(partition, copies.emplace_back(Copy{server, *std::move(files), required_from}));
    }
  }
  if (copies.size() < 2) return compare_with_writes(partition, copies);
  ++result_.partitions;
  if (partition.topic.starts_with("__")) ++result_.internal_partitions;
  ContentComparison found;
  for (const auto& pair : pairs_with_longest(std::move(contents))) {
    const ContentComparison one = compare_contents(pair);
    found.batches += one.batches;
    if (!found.difference) found.difference = one.difference;
  }
  const auto starts_late = [](const Copy& copy) { return copy.files.start() > copy.required_from; };
  if ((found.difference || std::ranges::any_of(copies, starts_late)) && may_be_compacted(partition.topic)) {
    if (cluster_.sending) return;  // a record after `partition.end` may already have replaced an earlier one
    ++result_.compacted_partitions;
    found = compare_compacted(read_records(partition, copies), horizon_may_have_passed(partition.topic));
  }
  equal_.report(whole, found);
  if (!found.difference) compare_with_writes(partition, copies);
}

void ReplicaComparison::compare_only_replica(const Committed& partition) {
  const ServerNode* const server = find_server_node(cluster_, partition.view.leader);
  if (server == nullptr || partition.end == no_offset) return;
  const auto files = SegmentFiles::read(cluster_, *server, fmt::format("{}-{}", partition.topic, partition.index));
  const std::string subject = fmt::format("the compaction of {}/{}", partition.topic, partition.index);
  if (!files) return omit(subject, files.error());
  if (equal_.is_waived("content_differs", {.topic = partition.topic, .partition = partition.index, .server = server->plan->id}))
    return omit(subject, "the check is waived");
  compare_with_writes(partition, {Copy{server, *files, required_start(partition, *server, files->start())}});
}

// Each replica applies retention by itself, so it may start after its leader.
Offset ReplicaComparison::required_start(const Committed& partition, const ServerNode& server, Offset first_segment) {
  const bool is_known = has_known_retention(cluster_.plan, partition.topic);
  const Offset start =
      is_known ? Offset{permitted_log_start(cluster_, model_, partition.topic, partition.index, first_segment.value())}
               : first_segment;
  if (const Offset retained = std::max(start, partition.start);
      cluster_.plan.store && !partition.topic.starts_with("__") && retained < first_segment) {
    if (cluster_.plan.may_be_compacted(partition.topic)) {
      omit(fmt::format("offsets {} to {} of {}/{} on {}", retained, first_segment - 1, partition.topic, partition.index,
                       server.name),
           "compacted or moved to the store");
      return first_segment;
    }
    const Offset stored = stored_end(cluster_, partition.topic, partition.index, retained);
    Check{equal_.list(), tiered_deletes_safe_check}.expect(
        stored >= first_segment, "local_deletion",
        {.topic = partition.topic, .partition = partition.index, .server = server.plan->id},
        "the local log of {}/{} on {} starts at {}, but the store lacks offset {}", partition.topic, partition.index,
        server.name, first_segment, stored);
    return first_segment;
  }
  if (start <= partition.start) return partition.start;
  omit(
      fmt::format("offsets {} to {} of {}/{} on {}", partition.start, start - 1, partition.topic, partition.index, server.name),
      is_known ? "deleted, as retention or DeleteRecords permits" : "deleted, and the topic's retention is not known");
  return start;
}

void ReplicaComparison::check_complete(const Committed& partition, const Copy& copy) const {
  const Subject replica{.topic = partition.topic, .partition = partition.index, .server = copy.server->plan->id};
  equal_.in_sync(replica, copy.server->name, copy.files.end(), partition.end);
  if (may_be_compacted(partition.topic)) return;  // their records are compared
  equal_.expect(copy.files.start() <= copy.required_from, "in_sync_short", replica,
                "{} is in sync in {}/{}, but its log starts at {} and the leader's at {}", copy.server->name, partition.topic,
                partition.index, copy.files.start(), partition.start);
}

// The settings of a topic that a client has created are not known.
bool ReplicaComparison::may_be_compacted(const std::string& topic) const {
  return topic.starts_with("__") || !compaction_times(cluster_.plan, topic) || reconfigured_.contains(topic) ||
         reconfigured_.contains("") ||
         cluster_.plan.topic_value(topic, "cleanup.policy", "log.cleanup.policy").value_or("").contains("compact");
}

std::vector<CompactedReplica> ReplicaComparison::read_records(const Committed& partition,
                                                              const std::vector<Copy>& copies) const {
  const PartitionHistory* const history = model_.history.find(partition.topic, partition.index);
  const auto loses_data = [](FaultKind kind) { return fault_info(kind).harm != Harm::none; };
  const bool follows_loss = history != nullptr ? history->excused_until() != Instant{}
                                               : std::ranges::any_of(model_.quiet.injected_kinds(), loses_data);
  std::vector<CompactedReplica> replicas;
  replicas.reserve(copies.size());
  for (const Copy& copy : copies) {
    replicas.push_back({copy.server->name, copy.required_from, std::min(partition.end, copy.files.end()),
                        copy.files.batches_with_records(), follows_loss});
  }
  return replicas;
}

bool ReplicaComparison::horizon_may_have_passed(const std::string& topic) const {
  const auto times = compaction_times(cluster_.plan, topic);
  return !times || !reconfigured_.empty() || model_.quiet.had_fault(FaultKind::clock_jump) ||
         times->delete_retention_ms < to_ms(Duration{std::chrono::days{1}});
}

// The cleaners of all replicas may have made the same mistake.
void ReplicaComparison::compare_with_writes(const Committed& partition, const std::vector<Copy>& copies) {
  const std::string name = fmt::format("{}-{}", partition.topic, partition.index);
  const auto log = scope_.appends.logs().find(name);
  if (cluster_.sending || log == scope_.appends.logs().end() || !log->second.keeps_bytes ||
      !scope_.is_permanent(partition.topic) || scope_.has_lost_track())
    return;
  std::vector<CompactedReplica> replicas = read_records(partition, copies);
  for (std::size_t index = 0; index < copies.size(); ++index) {
    CompactedReplica written{"its leaders' writes", {}, replicas[index].high_watermark, {}};
    for (const WrittenBatch* one = scope_.appends.last_below(copies[index].server->node, name, written.high_watermark);
         one != nullptr; one = one->previous)
      std::ranges::move(parse_logged_batches(one->bytes), std::back_inserter(written.batches));
    if (written.batches.empty()) continue;
    std::ranges::reverse(written.batches);
    written.log_start = written.batches.front().base;
    const bool is_cleaned =
        count_records(written, replicas[index].log_start) != count_records(replicas[index], written.log_start);
    if (replicas[index].follows_loss) {
      if (is_cleaned)
        omit(fmt::format("the compaction of {}/{} on {}", partition.topic, partition.index, copies[index].server->name),
             "a fault may have lost records");
      continue;
    }
    const std::array pair{std::move(written), std::move(replicas[index])};
    const ContentComparison found = compare_compacted(pair, horizon_may_have_passed(partition.topic));
    if (!is_cleaned && !found.difference) continue;  // it says nothing about the cleaner
    Check{equal_.list(), compaction_valid_check}.expect(!found.difference, "differs_from_writes",
                                                        log_subject(name, copies[index].server->plan->id),
                                                        [&] { return fmt::format("in {}, {}", name, *found.difference); });
  }
}

// A power cut can bring back some of the segments that were deleted after a snapshot, and leave gaps between them.
Offset ReplicaComparison::compared_metadata_start(const ServerNode& server, const SegmentFiles& files) {
  if (!model_.quiet.had_fault(FaultKind::power_cut, server.node)) return files.start();
  const std::string directory = fmt::format("{}/{}/", server.config->metadata_log_dir, raft::metadata_log_name);
  Offset snapshot{0};
  for (const std::string& file :
       cluster_.target.server_programs()->list_files(server.node, directory).value_or(std::vector<std::string>{})) {
    if (const auto id = raft::parse_snapshot_file_name(file)) snapshot = std::max(snapshot, id->offset);
  }
  const Offset start = start_after_gaps(files.batches(), files.start(), snapshot);
  if (start > files.start())
    omit(fmt::format("the metadata below offset {} on {}", start, server.name), "a power cut undid a part of its deletion");
  return start;
}

// A quorum has no ISR. A follower may lag, and may still have the uncommitted tail of an earlier leader, but not for long.
void ReplicaComparison::compare_metadata_logs() {
  const std::string name = "the metadata log";
  const LogMatching matching{equal_.list()};
  if (cluster_.servers.size() < 2) return omit(name, "only one replica");
  if (matching.skips("files", {})) return omit(name, "the check is waived");
  if (metadata_committed_ == no_offset) return miss({}, name, "no leader reported a high watermark");
  const auto is_short = [this](const ReplicaContent& one) { return one.high_watermark < metadata_committed_; };
  const auto differs = [](const auto& pair) { return compare_contents(pair).difference.has_value(); };
  const std::size_t omitted = result_.omissions.size();
  const Instant deadline = cluster_.now() + stop_limit;
  std::vector<ReplicaContent> logs;
  while (true) {
    logs.clear();
    result_.omissions.resize(omitted);
    for (const ServerNode& server : cluster_.servers) {
      if (server.absent) continue;
      const auto files = SegmentFiles::read(cluster_, server, std::string{raft::metadata_log_name});
      if (files)
        logs.push_back({server.name, compared_metadata_start(server, *files), std::min(metadata_committed_, files->end()),
                        files->batches()});
      if (!files) miss({}, fmt::format("{} on {}", name, server.name), files.error());
    }
    const bool has_converged = std::ranges::none_of(logs, is_short) && std::ranges::none_of(pairs_with_longest(logs), differs);
    if (has_converged || cluster_.now() >= deadline) break;
    driver_.run_until(comparing_replicas_phase, cluster_.now() + std::chrono::seconds{1}, nullptr);
    if (driver_.stopped()) return omit(name, "the run ended first");
  }
  result_.metadata_copies = logs.size();
  for (const auto& pair : pairs_with_longest(logs)) matching.files(pair);
  for (const ReplicaContent& copy : logs) {
    Check{equal_.list(), recovers_check}.expect(
        !is_short(copy), "metadata_lags", {.node = copy.node},
        "the metadata log of {} ends at {}, although offset {} was committed {} earlier", copy.node, copy.high_watermark,
        metadata_committed_ - 1, show(stop_limit));
  }
}

}  // namespace squall::scenarios
