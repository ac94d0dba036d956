#include "sim/targets/sim/observers/server_observer.h"

#include <algorithm>
#include <utility>

#include "broker/broker.h"
#include "broker/config/tiered_settings.h"
#include "broker/partition/partition.h"
#include "core/base/reached.h"
#include "core/log/damage/damage.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "core/log/move/diverged_copies.h"
#include "core/protocol/internal_topics.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_topic.h"
#include "sim/features/tiered/nodes/tier_monitor.h"
#include "sim/model/atlas_waivers.h"
#include "sim/targets/sim/observers/partition_facts.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {
namespace {

std::optional<LoggedBatch> parse_appended_batch(ByteView bytes) {
  std::vector<LoggedBatch> parsed = parse_logged_batches(bytes, PreloadDetail::summary);
  if (parsed.empty()) return std::nullopt;
  return std::move(parsed.front());
}

}  // namespace

// A fiber of a process that has just died may still run until its next wait.
bool ServerObserver::is_checked() const {
  return broker_ != nullptr && machine_.state() == sim::NodeState::running && cluster_.can_check(isr_has_committed_check);
}

Subject ServerObserver::subject(const broker::Partition& partition) const {
  return {.topic = partition.name().topic, .partition = partition.name().partition.value(), .server = id_};
}

bool ServerObserver::are_directories_checked() const { return is_checked() && !cluster_.scope.has_unlocated_damage(id_); }

void ServerObserver::process_started(const broker::Broker& broker) {
  broker_ = &broker;
  if (const int wipes = cluster_.scope.wipes(id_); std::exchange(wipes_, wipes) != wipes) {
    cluster_.wiped(id_);
    quorum_.wiped();
  }
  const broker::BrokerConfig& config = broker.config();
  if (config.boolean(unclean_election_key)) cluster_.unclean.by_default = true;
  if (config.is_controller) {
    cluster_.metadata.comparisons().timeout =
        std::chrono::milliseconds{config.optional_integer("squall.unclean.recovery.timeout.ms")
                                      .value_or(2 * config.integer("broker.session.timeout.ms"))};
  }
  quorum_.process_started(broker.metadata_log_path(), config.milliseconds("broker.session.timeout.ms"), config);
  sample_verifier();
  failed_directories_.clear();
  recovered_logs_.clear();
  lifecycle_.emplace(cluster_.checks, machine_.name(), marker_epoch().value_or(-1));
  if (!cluster_.is_undamaged(id_, raft::metadata_log_name)) lifecycle_->damage_found();
  znode_controller_.reset();
  controller_epoch_ = -1;
  previous_broker_epoch_ = cluster_.znodes.broker_epoch(id_);
}

void ServerObserver::process_ended() {
  broker_ = nullptr;
  quorum_.process_ended();
  by_name_.clear();
  tracked_.clear();
  due_restarts_.clear();
}

// ---- logs ----

std::optional<std::int64_t> ServerObserver::marker_epoch() const {
  std::optional<std::int64_t> common;
  for (const std::string& directory : broker_->config().log_dirs) {
    const auto bytes = machine_.disk(directory).peek(fmt::format("{}/{}", directory, log::clean_shutdown_name));
    if (!bytes) return std::nullopt;
    const std::int64_t epoch = log::parse_clean_shutdown(as_text(*bytes)).value_or(-1);
    common = common.value_or(epoch) == epoch ? epoch : -1;
  }
  return common;
}

bool ServerObserver::is_observed_after_corruption(const broker::Partition& partition, Resume resume) {
  const log::TopicPartition& name = partition.name();
  const std::string directory = log::directory_name(name);
  const ReplicaDamage damage = cluster_.scope.replica_damage(id_, directory);
  if (!damage.has_occurred()) return true;
  Damaged& known = damaged_[directory];
  // A fault and its repair may both have happened since the last call.
  if (std::exchange(known.faults, damage.faults) != damage.faults || damage.is_unrepaired) known.is_observed = false;
  if (known.is_observed) return true;
  const Replica* const tracked = find_tracked(partition);
  known.flush_messages_max = std::max(tracked != nullptr ? tracked->flush_messages : known.flush_messages_max,
                                      partition.log().config().flush_messages);
  stop_tracking(partition);
  cleaner_.forget(partition.log().path());
  recovered_logs_.erase(partition.log().path());
  PartitionMonitor& monitor = cluster_.monitor(partition_key_of(partition), name.topic);
  monitor.unobserved(id_, partition.log().log_start_offset());
  if (partition.core().leader() != nullptr) {
    monitor.unobserved_leader(leader_view_of(id_, partition), partition.high_watermark());
    if (partition.is_mirror()) {
      reached<"regression: a corrupt replica leads a mirror">();
      monitor.unobserved_mirror(partition.log().log_end_offset());
    }
    cluster_.transactions.leader_unobserved({name.topic, name.partition.value()}, partition.leader_epoch());
  }
  if (cluster_.tiers != nullptr) {
    const log::Log& log = partition.log();
    const bool leads = partition.core().leader() != nullptr;
    cluster_.tiers->damaged_replica(partition_key_of(partition), log.config(), log.local_log_start_offset(), leads);
    if (leads && name.topic == broker::remote_metadata_topic) {
      cluster_.tiers->read_damaged_metadata(name.partition.value(), partition.leader_epoch(), log.high_watermark(),
                                            log.log_end_offset(), StoredLog{machine_.disk(log.path()), log.path()});
    }
  }
  known.is_observed = resume == Resume::if_repaired && !damage.is_unrepaired && resume_tracking(partition);
  if (known.is_observed) {
    cluster_.checks.waivers().close(damaged_replica_waiver, subject(partition), cluster_.checks.now());
    return true;
  }
  for (const CheckInfo* skipped : {&isr_has_committed_check, &logs_never_diverge_check, &durability_claims_true_check})
    (void)check(*skipped).skips("", subject(partition));
  return false;
}

// The replica must have caught up, and its repair must be durable.
bool ServerObserver::resume_tracking(const broker::Partition& partition) {
  const log::Log& log = partition.log();
  PartitionMonitor& monitor = cluster_.monitor(partition_key_of(partition), partition.name().topic);
  const Offset end = log.log_end_offset();
  if (log::damage_of(log) || end < monitor.high_watermark_max()) return false;
  StoredLog files{machine_.disk(log.path()), log.path()};
  if (monitor.is_compacted() || log.config().cleanup_compact) files.allow_gaps();
  if (files.load(log.local_log_start_offset(), end).end != end || !files.is_durable(log.recovery_point())) return false;
  Replica& replica = track(partition, end);
  if (damaged_[log::directory_name(partition.name())].flush_messages_max > replica.flush_messages) replica.unobserved_end = end;
  if (partition.core().leader() != nullptr) monitor.leads(leader_view_of(id_, partition), log.high_watermark());
  return true;
}

void ServerObserver::stop_tracking(const broker::Partition& partition) {
  if (!tracked_.contains(&partition)) return;
  by_name_.erase(log::directory_name(partition.name()));
  tracked_.erase(&partition);
}

ServerObserver::Replica* ServerObserver::find(const broker::Partition& partition, Resume resume) {
  if (!is_checked() || !partition.online() || !is_observed(partition, resume)) return nullptr;
  return find_tracked(partition);
}

ServerObserver::Replica* ServerObserver::find_tracked(const broker::Partition& partition) {
  const auto found = tracked_.find(&partition);
  return found == tracked_.end() ? nullptr : &found->second;
}

ServerObserver::Replica* ServerObserver::find_by_name(std::string_view name) {
  Replica* const* const found = by_name_.find(name);
  return found == nullptr ? nullptr : *found;
}

ServerObserver::Replica& ServerObserver::track(const broker::Partition& partition, Offset end) {
  const log::Log& log = partition.log();
  PartitionMonitor& monitor = cluster_.monitor(partition_key_of(partition), partition.name().topic);
  Replica& replica = tracked_
                         .emplace(&partition, Replica{.partition = partition,
                                                      .monitor = monitor,
                                                      .files = StoredLog{machine_.disk(log.path()), log.path()},
                                                      .flush_messages = log.config().flush_messages,
                                                      .flush_timer = {cluster_.checks, cluster_.scope, log.config().flush_ms}})
                         .first->second;
  by_name_[log::directory_name(partition.name())] = &replica;
  cluster_.update_rules();
  note_cleanup_policy(replica);
  const Offset start_max = monitor.log_start_max();
  monitor.loaded(id_, load_shape(replica.files, log, end));
  if (broker_->awaits_registration()) monitor.loaded_before_registration(id_);
  check_remote_part(replica, start_max);
  cleaner_.loaded(replica.files.disk(), log.path(), log.local_log_start_offset(), end);
  claims_.opened(replica.files);
  return replica;
}

// A follower may fetch from a compacted leader before it learns the topic's new policy, so the monitor keeps that for all.
void ServerObserver::note_cleanup_policy(Replica& replica) {
  if (replica.partition.log().config().cleanup_compact) replica.monitor.set_compacted();
  if (replica.monitor.is_compacted() || replica.partition.is_mirror()) replica.files.allow_gaps();
}

// Clock jumps are shorter than the default expiry of one day.
bool ServerObserver::producers_may_expire() const {
  return broker_->config().milliseconds("producer.id.expiration.ms") < std::chrono::days{1};
}

void ServerObserver::renaming(const std::string& from, const std::string& to) {
  const bool begins = from.ends_with(".log.cleaned") && to.ends_with(".log.swap");
  const bool ends = from.ends_with(".log.swap") && to.ends_with(log::log_suffix);
  if ((!begins && !ends) || !is_checked()) return;
  const std::string path = log::parent_of(from);
  Replica* const found = find_by_name(std::string_view{path}.substr(path.rfind('/') + 1));
  if (found == nullptr || !found->partition.online() || found->files.path() != path) {
    // A swap continues after another call has taken its directory offline.
    if (begins) cleaner_.unobserved_swap_begins(path);
    return;
  }
  if (!is_observed(found->partition, Resume::no)) return;
  Replica& replica = *found;
  const log::Log& log = replica.partition.log();
  if (ends) return cleaner_.swap_ends(replica.files.disk(), path, std::string_view{from}.substr(path.size() + 1));
  note_cleanup_policy(replica);
  const auto times = cluster_.scope.compaction_times(replica.partition.name().topic);
  check(compaction_valid_check)
      .expect(replica.monitor.is_compacted() || !times, "policy_is_delete", subject(replica.partition),
              "{} compacts {}, whose cleanup.policy is delete", machine_.name(), path);
  replica.monitor.set_compacted();
  const bool is_timed = times && !check(compaction_valid_check).skips("times", subject(replica.partition));
  const WallClockBounds wall = cluster_.scope.wall_clock(machine_.index());
  cleaner_.swap_begins(replica.files.disk(), path,
                       {.log_start = log.log_start_offset(),
                        .log_end = log.log_end_offset(),
                        .high_watermark = log.high_watermark(),
                        .now_ms = wall.highest_ms,
                        .clock_lead_ms = wall.lead_ms,
                        .min_lag_ms = is_timed ? times->min_lag_ms : 0,
                        .delete_retention_ms = is_timed ? std::optional{times->delete_retention_ms} : std::nullopt,
                        .producers_may_expire = producers_may_expire()});
}

void ServerObserver::event(const runtime::ProductEvent& event) {
  using runtime::EventName;
  if (!unstored_repairs_.empty()) end_stored_repairs();
  if (cluster_.restarts) sample_restart_at_event(event);
  switch (event.name) {
    case EventName::records_appended:
    case EventName::log_flushed:
    case EventName::log_truncated:
    case EventName::local_log_start_moved:
    case EventName::log_start_moved: return log_event(event);
    case EventName::metadata_loaded:
    case EventName::metadata_replayed: return quorum_.event(event);
    case EventName::log_dir_failed:
      failed_directories_.emplace_back(event.text("dir").value_or(""));
      if (is_checked()) lifecycle_->directory_failed(failed_directories_.back() == broker_->config().metadata_log_dir);
      return;
    case EventName::topic_deleted: return cluster_.transactions.topic_deleted(event.text("topic").value_or(""));
    case EventName::mirror_stopped:
      // The leader must have dropped the state of the source's producers.
      if (const Replica* const replica = find_by_name(event.text("partition").value_or(""));
          replica != nullptr && is_checked() && is_observed(replica->partition, Resume::no))
        check_producers(*replica);
      return;
    case EventName::records_lost: return records_lost(event);
    case EventName::log_moved: return log_moved(event);
    case EventName::log_recovered: return log_recovered(event);
    case EventName::log_damaged: return log_damaged(event);
    case EventName::log_repaired:
      // The read error that led to the repair may have been an earlier process's.
      if (Replica* const replica = find_by_name(event.text("partition").value_or(""))) {
        replica->files.expect_copies();
        // A repaired segment may lack its batches below the log start.
        const log::Log& log = replica->partition.log();
        if (Offset{event.number("from").value_or(0)} < log.log_start_offset() && !replica->is_truncating) {
          replica->files.allow_gaps();
          replica->files.load(log.local_log_start_offset(), replica->monitor.log(id_).end);
        }
      }
      unstored_repairs_.emplace(event.text("partition").value_or(""));
      return end_stored_repairs();
    case EventName::log_removed:
      if (!are_directories_checked() || !failed_directories_.empty()) return;
      for (const std::string& path : broker_->config().log_dirs) {
        claims_.removed(machine_.disk(path), fmt::format("{}/{}", path, event.text("partition").value_or("")));
      }
      return;
    case EventName::node_stopped:
      // A marker that this process found in a failed directory is not its claim.
      if (!are_directories_checked() || !failed_directories_.empty()) return;
      for (const std::string& path : broker_->config().log_dirs) claims_.stopped(machine_.disk(path), path);
      sample_verifier();
      if (const auto epoch = marker_epoch(); epoch && !broker_->config().uses_znodes()) lifecycle_->stopped(*epoch);
      return;
    default: return;
  }
}

void ServerObserver::log_damaged(const runtime::ProductEvent& event) {
  if (!is_checked()) return;
  lifecycle_->damage_found();
  const std::string_view name = event.text("partition").value_or("");
  const bool is_still_listed = unstored_repairs_.erase(std::string{name}) > 0;
  const std::string_view reason = event.text("reason").value_or("");
  const Offset to{event.number("to").value_or(-1)};
  if (reason == log::diverged_copies_reason) return claims_.reported_diverged_copies(name, paths_of_log(name).size(), to);
  Replica* const replica = find_by_name(name);
  // A read can fail on an intact disk. The broker then lists the segment as corrupt, and may copy it.
  const Offset from{event.number("from").value_or(-1)};
  if (reason == "read-error" && cluster_.scope.had_disk_errors(machine_.index())) claims_.read_failed(name, from, to);
  if (replica != nullptr) {
    replica->files.expect_copies();
    replica->monitor.may_copy_leader(id_);
  }
  if (name == raft::metadata_log_name && !cluster_.is_undamaged(id_, name)) return;
  if (reason == "outdated" && replica != nullptr && replica->monitor.may_have_outdated_copy(id_)) claims_.may_copy_again(name);
  if (to == no_offset && (reason == "directory-missing" || reason == "end-missing")) {
    return claims_.reported_unknown_loss(name, wipes_ > 0 || !failed_directories_.empty());
  }
  // After a crash, a start reports the damage again whose repair was not stored yet.
  if (!is_still_listed) claims_.reported_damage(name, reason, to, from);
}

std::vector<std::string> ServerObserver::paths_of_log(std::string_view name) const {
  std::vector<std::string> paths;
  for (const std::string& directory : broker_->config().log_dirs) {
    std::string path = fmt::format("{}/{}", directory, name);
    if (machine_.disk(path).names().find(path) != nullptr) paths.push_back(std::move(path));
  }
  return paths;
}

void ServerObserver::log_recovered(const runtime::ProductEvent& event) {
  if (!is_checked() || !failed_directories_.empty()) return;
  const std::string_view name = event.text("partition").value_or("");
  if (name == raft::metadata_log_name && !cluster_.is_undamaged(id_, name)) return;
  const std::vector<std::string> copies = paths_of_log(name);
  if (copies.size() != 1) return;
  claims_.recovered(machine_.disk(copies[0]), copies[0], event.number("bytes_cut") > 0);
  recovered_logs_.insert(copies[0]);
}

// The copy must hold the same batches, durably, and no power cut may bring the original back.
void ServerObserver::log_moved(const runtime::ProductEvent& event) {
  const std::string_view name = event.text("partition").value_or("");
  Replica* const found = find_by_name(name);
  if (found == nullptr || !is_observed(found->partition, Resume::no)) return;
  Replica& replica = *found;
  const log::Log& log = replica.partition.log();
  const std::string original = replica.files.path();
  replica.files = StoredLog{machine_.disk(log.path()), log.path()};
  note_cleanup_policy(replica);
  const LogShape copy = replica.files.load(log.local_log_start_offset(), log.log_end_offset());
  if (!is_checked()) return;
  check(durability_claims_true_check)
      .expect(copy.end == log.log_end_offset(), "moved_copy_short", subject(replica.partition),
              "{} moved {}, which ends at {}, but {} has consecutive batches up to {}", machine_.name(), original,
              log.log_end_offset(), log.path(), copy.end);
  claims_.flushed(replica.files, log.log_end_offset(), "its move");
  claims_.removed(machine_.disk(original), original);
}

// Each of these events has the log's name as its first field and an offset as its second.
void ServerObserver::log_event(const runtime::ProductEvent& event) {
  using runtime::EventName;
  const auto name = std::get<std::string_view>(event.fields[0].value);
  if (name == raft::metadata_log_name) return quorum_.event(event);
  if (!is_checked()) return;
  const Offset offset{std::get<std::int64_t>(event.fields[1].value)};
  Replica* replica = find_by_name(name);
  if (replica != nullptr && !is_observed(replica->partition, Resume::no)) return unobserved_log_event(event);
  if (replica == nullptr) {
    const auto parsed = log::parse_directory_name(name);
    const broker::Partition* partition = parsed ? broker_->partition(parsed->topic, parsed->partition.value()) : nullptr;
    if (partition == nullptr || !partition->online() || !is_observed(*partition, Resume::no))
      return unobserved_log_event(event);
    replica = &track(*partition, offset);
    if (partition->core().leader() != nullptr) replica->monitor.leads(leader_view_of(id_, *partition), Offset{0});
  }
  note_cleanup_policy(*replica);
  const log::Log& log = replica->partition.log();
  replica->retention.update(cluster_.checks, subject(replica->partition), log.config(), log.log_end_offset());
  if (event.name == EventName::records_appended) {
    appended(*replica, Offset{std::get<std::int64_t>(event.fields[2].value)} + 1);
  } else if (event.name == EventName::log_start_moved) {
    check_retention(*replica, offset);
    replica->files.start_at(offset);
    replica->monitor.log_start_moved(id_, offset);
  } else if (event.name == EventName::local_log_start_moved) {
    local_start_moved(*replica, offset);
  } else if (event.name == EventName::log_truncated) {
    replica->is_truncating = false;
    replica->flush_timer.truncated();
    claims_.truncated(replica->files, offset);
    LogShape left = load_shape(replica->files, replica->partition.log(), offset);
    claims_.flushed(replica->files, log.recovery_point(), "its recovery point");  // before the cleaner replaces these files
    if (replica->monitor.is_compacted()) left.skip_to(offset);
    const Offset start_max = replica->monitor.log_start_max();
    replica->monitor.truncated(id_, std::move(left));
    check_remote_part(*replica, start_max);
    cleaner_.truncating(replica->files.path(), offset);
    replica->unobserved_end = std::min(replica->unobserved_end, offset);
    check_epoch_cache(*replica);
    check_producers(*replica);
  } else if (!replica->is_truncating) {
    claims_.flushed(replica->files, offset, "its recovery point");
    replica->monitor.flushed(id_, replica->files.stored_below(kept_by_repair(replica->partition, offset)));
    if (log::damage_of(log)) replica->monitor.may_copy_leader(id_);
  }
}

void ServerObserver::appended(Replica& replica, Offset end) {
  const broker::Partition& partition = replica.partition;
  PartitionMonitor& monitor = replica.monitor;
  if (replica.flush_messages != partition.log().config().flush_messages) replica.flush_messages = log::unlimited;
  const log::Log& written = partition.log();
  replica.flush_timer.appended({.node = machine_.name(),
                                .path = written.path(),
                                .flush_ms = written.config().flush_ms,
                                .recovery_point = written.recovery_point(),
                                .end = end,
                                .now = machine_.simulation().now(),
                                .server = id_});
  const std::size_t runs = monitor.log(id_).runs.size();
  for (const BatchHeader& batch : replica.files.extend(end)) {
    std::optional<LoggedBatch> content;
    if (monitor.is_compacted()) content = parse_appended_batch(replica.files.batch_at(batch.base));
    if (partition.core().leader() != nullptr && partition.is_mirror()) {
      monitor.leader_mirrored(id_, partition.leader_epoch(), batch);
    } else if (partition.core().leader() != nullptr) {
      monitor.leader_appended(id_, partition.leader_epoch(), batch, std::move(content));
      // A leader that continues from the store aborts transactions whose markers were lost with the replicas.
      if (batch.is_transactional && !partition.is_continuing_from_store()) {
        const auto ended =
            cluster_.transactions.batch_appended(id_, {partition.name().topic, partition.name().partition.value()},
                                                 replica.files.batch_at(batch.base), machine_.simulation().now());
        if (ended && cluster_.scope.has_pending_markers(machine_.index(), ended->opened)) {
          cluster_.scope.marker_arrived_late(ended->producer.first, ended->producer.second, ended->opened);
        }
      }
    } else {
      monitor.follower_appended(id_, batch, content);
    }
  }
  const LogShape& log = monitor.log(id_);
  if (const bool holds = log.end == end; !check(logs_never_diverge_check).try_pass(holds)) {
    check(logs_never_diverge_check)
        .expect(holds, "append_not_stored", subject(replica.partition),
                "{} appended to {} up to {}, but its files have consecutive batches up to {}", machine_.name(),
                replica.files.path(), end, log.end);
  }
  if (log.runs.size() == runs) return;
  claims_.epoch_written(replica.files, log.runs.back().epoch);
  check_epoch_cache(replica);
}

// The replica leads, and its log is committed up to `end`.
void ServerObserver::note_committed(Replica& replica, Offset end) {
  const log::TopicPartition& name = replica.partition.name();
  cluster_.transactions.partition_committed(id_, name.topic, name.partition.value(), end);
  const auto leader = [&] {
    return LeaderLog{name.partition.value(), replica.partition.leader_epoch(), end, replica.monitor.log(id_), replica.files};
  };
  if (cluster_.tiers != nullptr && name.topic == broker::remote_metadata_topic) cluster_.tiers->read_metadata(leader());
  if (name.topic == protocol::transaction_state_topic_name)
    cluster_.transactions.read_state(leader(), replica.partition.log().log_start_offset());
}

// ---- decisions ----

void ServerObserver::role_applied(const broker::Partition& partition) {
  if (!is_checked() || !partition.online() || !is_observed(partition, Resume::if_repaired)) return;
  const log::Log& log = partition.log();
  if (log.idle() == nullptr && recovered_logs_.erase(log.path()) > 0)
    claims_.starts_using(machine_.disk(log.path()), log.path());
  Replica* replica = find(partition);
  if (replica == nullptr) {
    if (log.log_end_offset() == Offset{0} && cluster_.find(partition_key_of(partition)) == nullptr) return;
    // The node claims nothing for an older copy that it uses while the directory of the newer one is offline.
    if (const auto damage = log::damage_of(log); damage && damage->to == log::unknown_end && !failed_directories_.empty()) {
      removing(partition);
    }
    replica = &track(partition, log.log_end_offset());
    const Offset stored = replica->monitor.log(id_).end;
    check(durability_claims_true_check)
        .expect(stored == log.log_end_offset(), "recovered_not_stored", subject(partition),
                "{} recovered {} up to {}, but its files have consecutive batches up to {}", machine_.name(), log.path(),
                log.log_end_offset(), stored);
    claims_.flushed(replica->files, log.recovery_point(), "its recovery point");
    replica->monitor.flushed(id_, replica->files.stored_below(log.recovery_point()));
    check_producers(*replica);
  }
  if (const Offset kept = kept_by_repair(partition, log.recovery_point()); kept < log.recovery_point()) {
    reached<"regression: a damaged follower has flushed uncommitted records">();
    replica->monitor.flushed(id_, replica->files.stored_below(kept));
  }
  if (log::damage_of(log)) replica->monitor.may_copy_leader(id_);
  check_epoch_cache(*replica);
  check_metadata(*replica);
  if (partition.core().leader() != nullptr) {
    replica->monitor.leads(leader_view_of(id_, partition), log.high_watermark());
    note_committed(*replica, log.high_watermark());
  } else {
    replica->monitor.follows(id_, partition.leader_epoch(), log.high_watermark());
  }
}

void ServerObserver::removing(const broker::Partition& partition) {
  if (PartitionMonitor* const monitor = cluster_.find(partition_key_of(partition))) monitor->removed(id_);
  stop_tracking(partition);
}

void ServerObserver::high_watermark_advanced(const broker::Partition& partition) {
  Replica* replica = find(partition, Resume::if_repaired);
  if (replica == nullptr) return;
  check_metadata(*replica);
  const LeaderView leader = leader_view_of(id_, partition);
  replica->monitor.high_watermark_advanced(leader, partition.high_watermark());
  note_committed(*replica, partition.high_watermark());
  check_flush_policy(*replica, partition.high_watermark());
}

void ServerObserver::fetch_counted(const broker::Partition& partition, const broker::ObservedFetch& fetch) {
  Replica* replica = find(partition);
  if (replica == nullptr) return;
  replica->monitor.fetch_counted(id_, partition.leader_epoch(), fetch);
  // A broker that was unregistered has no epoch until it has registered again.
  if (!cluster_.rules().checks_broker_epochs || (fetch.broker_epoch < 0 && cluster_.metadata.has_unregistered_broker())) return;
  const raft::BrokerImage* follower = broker_->image()->brokers.get(fetch.replica);
  const std::int64_t known = follower == nullptr ? 0 : follower->epoch;
  if (const bool holds = fetch.broker_epoch >= known; !check(server_messages_valid_check).try_pass(holds)) {
    check(server_messages_valid_check)
        .expect(holds, "fetch_broker_epoch", subject(partition),
                "{} counted a fetch of broker {} with broker epoch {}, but knows of epoch {}", machine_.name(), fetch.replica,
                fetch.broker_epoch, known);
  }
}

void ServerObserver::acknowledging(const broker::Partition& partition, LeaderEpoch epoch, Offset end) {
  Replica* replica = find(partition);
  if (replica == nullptr) return;
  if (check(isr_has_committed_check)
          .expect(partition.core().leader() != nullptr, "acknowledged_by_follower", subject(partition),
                  "{} acknowledges an append to {}, which it does not lead", machine_.name(), replica->files.path())) {
    replica->monitor.acknowledging(leader_view_of(id_, partition), partition.high_watermark(), epoch, end);
    note_committed(*replica, end);
  }
}

void ServerObserver::truncating(const broker::Partition& partition, Offset end) {
  Replica* replica = find(partition);
  if (replica == nullptr) return;
  replica->is_truncating = true;
  cleaner_.truncating(replica->files.path(), end);
  replica->monitor.truncating(id_, partition.leader_epoch(), end);
}

// The next fetch acknowledges the whole log.
void ServerObserver::fetch_applied(const broker::Partition& partition) {
  if (!due_restarts_.empty()) sample_idle_restarts();
  if (!is_checked() || !partition.online() || !is_observed(partition, Resume::if_repaired)) return;
  Replica* replica = find_tracked(partition);
  // A log that is listed as damaged rejects a truncation whose position it cannot verify, and keeps its records.
  if (replica != nullptr && replica->is_truncating && log::damage_of(partition.log()) && partition.position() &&
      partition.log().log_end_offset() > replica->monitor.log(id_).end) {
    stop_tracking(partition);
    replica = nullptr;
  }
  // A follower can append before its broker has opened the whole topic. `log_event` cannot find it by name until then.
  if (replica == nullptr && partition.log().log_end_offset() > Offset{0}) {
    replica = &track(partition, partition.log().log_end_offset());
  }
  if (replica == nullptr || partition.core().follower() == nullptr) return;
  // A truncation that removes no record emits no event.
  if (partition.core().follower()->stage() != broker::FollowerStage::failed) replica->is_truncating = false;
  replica->monitor.follows(id_, partition.leader_epoch(), partition.high_watermark());
  check_metadata(*replica);
  if (check_position(*replica)) check_flush_policy(*replica, partition.log().log_end_offset());
}

void ServerObserver::sending(const protocol::BrokerRegistrationRequest& request) {
  if (are_directories_checked()) lifecycle_->sending(request);
}

void ServerObserver::sending(const protocol::BrokerHeartbeatRequest& request) {
  if (are_directories_checked()) lifecycle_->sending(request);
}

void ServerObserver::producer_ids_received(std::int64_t first, std::int64_t count) {
  if (is_checked()) cluster_.producer_ids_received(id_, first, count);
}

void ServerObserver::control_request_accepted(std::int32_t controller_epoch, std::int64_t broker_epoch) {
  if (!is_checked()) return;
  const Check epochs = check(stale_controller_rejected_check);
  epochs.expect(controller_epoch >= controller_epoch_, "stale_controller_epoch", {.server = id_},
                "{} accepted a request of controller epoch {} after one of epoch {}", machine_.name(), controller_epoch,
                controller_epoch_);
  epochs.expect(broker_epoch > previous_broker_epoch_, "stale_broker_epoch", {.server = id_},
                "{} accepted a request for broker epoch {}, which does not belong to this incarnation", machine_.name(),
                broker_epoch);
  controller_epoch_ = std::max(controller_epoch_, controller_epoch);
}

}  // namespace squall::scenarios
