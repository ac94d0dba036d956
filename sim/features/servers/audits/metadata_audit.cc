#include "sim/features/servers/audits/metadata_audit.h"

#include <algorithm>
#include <ranges>

#include "broker/config/config.h"
#include "core/protocol/framing.h"
#include "core/protocol/record.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/shell/snapshot_file.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"
#include "sim/features/replication/nodes/replication_invariants.h"
#include "sim/features/servers/audits/controller_decisions.h"
#include "sim/features/servers/segment_files.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

bool is_whole_snapshot(ByteView bytes) {
  bool ends_with_footer = false;
  protocol::BatchCursor cursor{bytes};
  for (protocol::RecordBatchView batch; cursor.next(batch);) {
    if (!batch.validate()) return false;
    ends_with_footer = false;
    if (!batch.is_control()) continue;
    for_each_record(batch, [&](const protocol::RecordView& record) {
      ends_with_footer = protocol::control_type_of(record) == protocol::ControlType::snapshot_footer;
    });
  }
  return ends_with_footer;
}

bool starts_snapshot(ByteView bytes) {
  protocol::BatchCursor cursor{bytes};
  protocol::RecordBatchView batch;
  bool has_header = false;
  if (!cursor.next(batch) || !batch.validate() || !batch.is_control()) return false;
  for_each_record(batch, [&](const protocol::RecordView& record) {
    has_header = has_header || protocol::control_type_of(record) == protocol::ControlType::snapshot_header;
  });
  return has_header;
}

// The metadata log shows neither static settings nor the requests of an operator.
bool may_elect_uncleanly(const Plan& plan) {
  const auto names_it = [](const auto& entry) { return entry.first == unclean_election_key; };
  const auto enables_it = [&](const auto& entry) { return names_it(entry) && entry.second != "false"; };
  const auto restarts_with_it = [&](const FaultSpec& step) {
    return step.kind == FaultKind::rolling_restart && std::ranges::any_of(step.step.config, names_it);
  };
  return plan.outside_clients || std::ranges::any_of(plan.workloads, &WorkloadPlan::tests_api) ||
         std::ranges::any_of(plan.config, enables_it) || std::ranges::any_of(plan.controller_config, enables_it) ||
         std::ranges::any_of(plan.broker_config, enables_it) || std::ranges::any_of(plan.faults, restarts_with_it);
}

}  // namespace

MetadataAudit::MetadataAudit(const AuditScope& scope, EpochAudit& epochs)
    : scope_{scope},
      epochs_{epochs},
      unclean_{.by_default = may_elect_uncleanly(scope.cluster.plan), .topics = {}},
      committed_{scope.checks, unclean_,
                 [this](raft::PartitionKey key, std::string_view topic, const raft::PartitionImage& state, bool /*unclean*/) {
                   check_joined_replicas(key, topic, state);
                 }} {}

void MetadataAudit::appended(const SegmentAppend& append) {
  if (append.log != raft::metadata_log_name || scope_.has_lost_track()) return;
  const ServerNode& server = *scope_.cluster.server_at(append.server);
  const WrittenBatch& batch = *append.written;
  if (append.replaces != nullptr) {
    // After a power cut, a server fetches again what it had lost.
    const auto is_committed = [this](const WrittenBatch& one) {
      return committed_batches_.contains(one.base) && committed_batches_.at(one.base) == &one;
    };
    never_truncated_.expect(!is_committed(*append.replaces) || is_committed(batch), "truncated", {.node = server.name},
                            "{} replaces the committed metadata at offset {} by a batch of epoch {}", server.name,
                            append.replaces->base, batch.epoch);
  }
  if (!append.by_leader) return;
  last_written_ = std::max(last_written_, {batch.epoch, batch.end});
  one_leader_.quorum_leader(server.name, batch.epoch, server.plan->id);
  if (batch.epoch > committed_in_) {
    completeness_.expect(batch.base >= committed_.log().end, "log_short", {.node = server.name},
                         "{} leads epoch {} and writes at offset {}, although the metadata up to {} is committed", server.name,
                         batch.epoch, batch.base, committed_.log().end);
  }
  std::vector<std::uint32_t>& incarnations = incarnations_[&batch];
  for (const ServerNode& one : scope_.cluster.servers) incarnations.push_back(scope_.cluster.target.incarnation(one.node));
}

void MetadataAudit::writes(NodeIndex server, std::string_view path, ByteView bytes) {
  // Kafka puts a random number between the id and the suffix.
  constexpr std::size_t id_length = 31;
  if (!path.ends_with(raft::part_suffix) || !path.contains(raft::metadata_log_name)) return;
  const auto id = raft::parse_snapshot_file_name(path.substr(path.rfind('/') + 1, id_length), "");
  if (!id) return;
  const auto partial = partial_snapshots_.try_emplace({server, std::string{path}}).first;
  if (starts_snapshot(bytes)) partial->second.clear();  // an abandoned copy may have had the same name
  partial->second.insert(partial->second.end(), bytes.begin(), bytes.end());
  if (!is_whole_snapshot(partial->second)) return;
  if (id->offset > Offset{0}) snapshots_.push_back({server, *id, std::move(partial->second)});
  partial_snapshots_.erase(partial);
}

void MetadataAudit::sample() {
  const QuorumView quorum = scope_.cluster.view().polled_quorum();
  const ServerNode* const leader = find_server_node(scope_.cluster, quorum.leader);
  if (leader == nullptr || is_incomplete_ || scope_.has_lost_track()) return;
  std::vector<const WrittenBatch*> batches;
  for (const WrittenBatch* one = scope_.appends.last_below(leader->node, raft::metadata_log_name, quorum.high_watermark);
       one != nullptr && one->base >= committed_.log().end; one = one->previous) {
    if (one->end <= quorum.high_watermark) batches.push_back(one);
  }
  is_incomplete_ = !batches.empty() && batches.back()->base != committed_.log().end;
  for (const WrittenBatch* const batch : std::views::reverse(batches)) {
    if (is_incomplete_) return;
    commit(*batch);
    committed_in_ = quorum.epoch;
    report_short_joins();
  }
  std::vector<NodeId> voters;
  for (const VoterView& voter : scope_.cluster.view().voters()) voters.push_back(voter.id);
  // After a change, either set of voters may have committed the batch.
  if (std::exchange(voters_, voters) == voters && !voters.empty() && !batches.empty()) check_durable(*batches.front());
  // A deposed leader's last report may be older than its process.
  if (scope_.cluster.view().active_controller() == quorum.leader && quorum.high_watermark >= committed_.log().end) {
    for (const auto& [id, registration] : registrations_) epochs_.registered(id, registration.epoch, leader->node);
  }
  std::erase_if(snapshots_, [this](const Snapshot& one) {
    if (one.id.offset > committed_.log().end) return false;
    committed_.compare_snapshot(scope_.cluster.node_names[one.server], one.id, one.bytes);
    return true;
  });
}

bool MetadataAudit::replay(const WrittenBatch& batch) {
  const protocol::RecordBatchView view{batch.bytes};
  if (view.is_control() || !scope_.cluster.has_apache_kafka) return committed_.commit(batch.bytes);
  std::vector<protocol::MetadataRecord> records;
  for_each_record(view, [&](const protocol::RecordView& record) {
    if (auto decoded = protocol::decode_metadata_record(record.value.value_or(ByteView{})))
      records.push_back(std::move(*decoded));
  });
  if (batch.base + std::ssize(records) != batch.end) return false;  // a later release has new records
  std::size_t start = 0;
  return std::ranges::all_of(decision_ends(records), [&](std::size_t end) {
    const std::size_t from = std::exchange(start, end);
    const BatchHeader part{batch.base + static_cast<std::int64_t>(from), batch.base + static_cast<std::int64_t>(end),
                           batch.epoch, view.crc()};
    return committed_.commit(part, std::span{records}.subspan(from, end - from));
  });
}

void MetadataAudit::commit(const WrittenBatch& batch) {
  const WrittenBatch* const last = committed_batches_.empty() ? nullptr : committed_batches_.rbegin()->second;
  completeness_.expect(
      batch.previous == nullptr || batch.previous == last, "log_differs", {.node = scope_.cluster.node_names[batch.leader]},
      "the metadata at offset {} of epoch {} was committed, but it does not follow the committed log", batch.base, batch.epoch);
  committed_batches_[batch.base] = &batch;
  is_incomplete_ = !replay(batch);
  const auto incarnations = incarnations_.extract(&batch);
  for (const auto& [id, broker] : committed_.image().brokers) {
    const ServerNode* const server = find_server_node(scope_.cluster, id);
    if (server != nullptr && !incarnations.empty() && registrations_[id].epoch != broker.epoch)
      registrations_[id] = {broker.epoch, incarnations.mapped().at(server->node - scope_.cluster.first_node)};
  }
}

void MetadataAudit::check_durable(const WrittenBatch& batch) const {
  const Check check{scope_.checks, quorum_commit_durable_check};
  const auto has_synced = [&](NodeId id) {
    const ServerNode* const voter = find_server_node(scope_.cluster, id);
    if (voter == nullptr || scope_.appends.last_below(voter->node, raft::metadata_log_name, batch.end) != &batch) return false;
    const auto unsynced = scope_.cluster.target.server_programs()->first_unsynced_offset(
        voter->node, fmt::format("{}/{}", voter->config->metadata_log_dir, raft::metadata_log_name));
    return !unsynced || *unsynced >= batch.end || check.skips("unsynced", log_subject(raft::metadata_log_name, id));
  };
  const auto synced = std::ranges::count_if(voters_, has_synced);
  check.expect(2 * synced > std::ssize(voters_), "minority", {},
               "the metadata up to offset {} is committed, but only {} of {} voters have synced it", batch.end - 1, synced,
               voters_.size());
}

// A follower joins the ISR only if it has reached the start of the leader's epoch. A process that has not registered yet may
// have lost that much, because the controller has still to learn of its restart (KIP-903).
void MetadataAudit::check_joined_replicas(raft::PartitionKey key, std::string_view topic, const raft::PartitionImage& state) {
  const raft::PartitionImage before = std::exchange(partitions_.try_emplace(key, state).first->second, state);
  const std::string name = fmt::format("{}-{}", topic, key.partition);
  const auto log = scope_.appends.logs().find(name);
  const auto now = scope_.cluster.view().partition(topic, key.partition);
  if (log == scope_.appends.logs().end() || !scope_.is_permanent(topic) || before.leader != state.leader || !now ||
      now->leader_epoch > state.leader_epoch)
    return;
  const auto start = log->second.epoch_starts.find(before.leader_epoch);
  for (const NodeId id : state.in_sync_replicas) {
    const ServerNode* const server = find_server_node(scope_.cluster, id);
    if (before.in_sync_replicas.contains(id) || start == log->second.epoch_starts.end() || server == nullptr ||
        !scope_.cluster.target.has_process(server->node) ||
        registrations_[id].incarnation != scope_.cluster.target.incarnation(server->node))
      continue;
    const auto files = SegmentFiles::read(scope_.cluster, *server, name);
    if (!files) continue;
    if (files->end() >= start->second) {
      Check{scope_.checks, isr_has_committed_check}.pass("joined_behind",
                                                         {.topic = topic, .partition = key.partition, .server = id});
      continue;
    }
    short_joins_.push_back({key, std::string{topic}, id, scope_.cluster.now(), last_written_.second,
                            fmt::format("{} joins the ISR of {}/{} with a log that ends at {}, but leader epoch {} began at {}",
                                        server->name, topic, key.partition, files->end(), before.leader_epoch, start->second)});
  }
}

// The replica was read after the join. A later reassignment, which was written by then, may already have deleted it.
void MetadataAudit::report_short_joins() {
  std::erase_if(short_joins_, [this](const ShortJoin& one) {
    const raft::PartitionImage* const partition = committed_.image().find(one.key);
    if (partition == nullptr || !partition->replicas.contains(one.replica)) return true;
    if (committed_.log().end < one.written_end) return false;
    Check{scope_.checks, isr_has_committed_check}.at(one.at).fail(
        "joined_behind", {.topic = one.topic, .partition = one.key.partition, .server = one.replica}, one.what);
    return true;
  });
}

}  // namespace squall::scenarios
