// Compares the in-memory state of a replica with its files and its metadata.
#include <algorithm>
#include <array>
#include <utility>

#include "broker/broker.h"
#include "broker/partition/partition.h"
#include "broker/storage/verify.h"
#include "core/base/reached.h"
#include "core/log/damage/damage.h"
#include "core/log/damage/repair.h"
#include "core/log/files.h"
#include "core/log/manifest/manifest.h"
#include "core/runtime/events.h"
#include "sim/features/storage/nodes/producer_state_rules.h"
#include "sim/features/storage/nodes/restart_check.h"
#include "sim/features/storage/nodes/verifier_check.h"
#include "sim/features/tiered/nodes/tier_monitor.h"
#include "sim/targets/sim/observers/server_observer.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

void ServerObserver::check_epoch_cache(Replica& replica) {
  // A truncation drops the epochs before the records. The cache is checked when it completes.
  if (replica.is_truncating) return;
  const log::Log& cache = replica.partition.log();
  const LogShape& log = replica.monitor.log(id_);
  const Offset start = std::max(log.start, cache.log_start_offset());
  for (std::size_t i = 0; i < log.runs.size(); ++i) {
    const Offset first = std::max(log.runs[i].base, start);
    const Offset last = (i + 1 < log.runs.size() ? log.runs[i + 1].base : log.end) - 1;
    const LeaderEpoch epoch = log.runs[i].epoch;
    if (first > last || epoch == no_epoch) continue;
    check(logs_never_diverge_check)
        .expect(cache.epoch_at(first) == epoch && cache.epoch_at(last) == epoch, "epoch_cache_differs",
                subject(replica.partition),
                "{} has records of epoch {} from {} to {} in {}, but its leader-epoch cache has the epochs {} and {} there",
                machine_.name(), epoch, first, last, replica.files.path(), cache.epoch_at(first), cache.epoch_at(last));
  }
}

void ServerObserver::end_stored_repairs() {
  if (broker_ == nullptr) return;
  const auto may_contain = [&](const std::string& directory, std::string_view file, const std::string& line) {
    const std::string path = fmt::format("{}/{}", directory, file);
    sim::Disk& disk = machine_.disk(path);
    return !disk.names().is_durable(path) || as_text(disk.peek(path).value_or(ByteBuffer{})).contains(line);
  };
  std::erase_if(unstored_repairs_, [&](const std::string& name) {
    const log::TopicPartition partition = log::parse_directory_name(name).value_or(log::TopicPartition{});
    const std::string key = fmt::format("{} {} ", partition.topic, partition.partition);
    for (const std::string& directory : broker_->config().log_dirs) {
      if (may_contain(directory, log::damage_list_name, "\n" + key) ||
          may_contain(directory, log::directory_manifest_name, "\ndamage " + key)) {
        reached<"regression: the end of a repair is not stored yet">();
        return false;
      }
    }
    claims_.repaired(name);
    return true;
  });
}

// The state is rebuilt from a snapshot and the later batches when a log is loaded or truncated.
void ServerObserver::check_producers(const Replica& replica) const {
  const log::Log& log = replica.partition.log();
  if (const auto damage = log::damage_of(log); damage && log::rejects_appends(log)) {
    // An outdated log has no producer state until it is copied again. `log_damaged` has checked that report.
    if (damage->kind == log::DamageKind::outdated) return;
    Subject unread = subject(replica.partition);
    unread.offsets = {damage->from.value(), damage->from.value() + 1};
    if (check(producer_state_matches_log_check).skips("", unread)) return;
  }
  const auto is_compacted_away = [&](Offset offset) {
    return replica.monitor.is_compacted() && offset < log.log_end_offset() && replica.files.lacks_original_at(offset);
  };
  LastBatches last = replica.files.last_batches();
  Offset start = log.local_log_start_offset();
  if (cluster_.tiers != nullptr && log.log_start_offset() < start) {
    start = std::max(log.log_start_offset(), cluster_.tiers->add_remote_producers(tiered_view(replica), last));
  }
  // The entry without a producer is the reset at the end of a mirror, which drops the state of the source's producers.
  if (const auto reset = last.extract(no_producer))
    std::erase_if(last, [&](const auto& one) { return one.second.last_offset < reset.mapped().last_offset; });
  check_producer_state(check(producer_state_matches_log_check),
                       {machine_.name(), log.path(), start, std::move(last), producers_may_expire(), is_compacted_away, id_},
                       log.producers());
}

// A broker publishes an image after its replicas have applied it.
void ServerObserver::check_metadata(Replica& replica) {
  const broker::PartitionEpoch epoch = replica.partition.core().partition_epoch();
  if (const bool holds = epoch >= replica.partition_epoch; !check(metadata_state_committed_check).try_pass(holds)) {
    check(metadata_state_committed_check)
        .expect(holds, "partition_epoch_decreased", subject(replica.partition),
                "the partition epoch of {} on {} went back from {} to {}", replica.files.path(), machine_.name(),
                replica.partition_epoch, epoch);
  }
  replica.partition_epoch = epoch;
  const auto image = broker_->image();
  const log::TopicPartition& name = replica.partition.name();
  if (image == nullptr || image->end_offset == replica.image_end) return;
  replica.image_end = image->end_offset;
  const raft::PartitionImage* published = image->find(raft::PartitionKey{replica.partition.topic_id(), name.partition.value()});
  if (published == nullptr || broker_->partition(name.topic, name.partition.value()) != &replica.partition) return;
  check(metadata_state_committed_check)
      .expect(epoch.value() >= published->partition_epoch, "behind_own_image", subject(replica.partition),
              "{} acts on partition epoch {} of {}, but its metadata image has partition epoch {}", machine_.name(), epoch,
              replica.files.path(), published->partition_epoch);
}

bool ServerObserver::check_position(const Replica& replica) const {
  const broker::Partition& partition = replica.partition;
  const auto position = partition.position();
  const LogShape& log = replica.monitor.log(id_);
  if (!position) return false;
  if (const bool holds = position->tag.leader_epoch == partition.leader_epoch() && position->tag.fetch_offset == log.end &&
                         position->last_fetched_epoch >= log.whole().epoch;
      !check(logs_never_diverge_check).try_pass(holds)) {
    check(logs_never_diverge_check)
        .expect(
            holds, "wrong_fetch_position", subject(replica.partition),
            "{} fetches {} in leader epoch {} from offset {} after epoch {}, but follows epoch {} and its log ends at {} in "
            "epoch {}",
            machine_.name(), replica.files.path(), position->tag.leader_epoch, position->tag.fetch_offset,
            position->last_fetched_epoch, partition.leader_epoch(), log.end, log.whole().epoch);
  }
  return true;
}

// The replica vouches for the records below `end`.
void ServerObserver::check_flush_policy(Replica& replica, Offset end) {
  if (replica.flush_messages != replica.partition.log().config().flush_messages) replica.flush_messages = log::unlimited;
  if (replica.flush_messages <= end.value() && end <= replica.unobserved_end)
    reached<"regression: a flush policy meets records from before a repair ended">();
  if (replica.flush_messages > end.value() || end <= replica.unobserved_end || replica.is_truncating) return;
  claims_.flushed(replica.files, end - (replica.flush_messages - 1), "flush.messages");
}

// ---- trial restarts ----

// A replica is compared only while the checks on its files are enforced.
void ServerObserver::sample_restart(std::string_view log_name, std::string_view trigger) {
  const Replica* const replica = find_by_name(log_name);
  if (replica == nullptr || machine_.state() != sim::NodeState::running) return;
  const broker::Partition& partition = replica->partition;
  if (!partition.online() && !partition.log().is_offline() && !log::damage_of(partition.log())) return;
  cluster_.restarts->sample(machine_, partition.log().path(), subject(partition), trigger, [&](const TrialRestart& restart) {
    if (check(durability_claims_true_check).is_waived("", restart.subject))
      return waive_trial_restart(restart, "a fault has waived the checks on the log's files");
    if (cluster_.is_checked()) compare_restarted_log(restart, partition.log(), producers_may_expire());
  });
}

void ServerObserver::sample_restart_at_entry(const std::string& from, const std::string& to) {
  // New files, deleted files and indexes would use much of the budget, and rarely change what recovery finds.
  if (from.empty() || from.ends_with(log::deleted_suffix) || from.find("index", from.rfind('/')) != std::string::npos) return;
  const std::string directory = log::parent_of(from);
  const std::string name = directory.substr(directory.rfind('/') + 1);
  const std::string trigger = entry_trigger(from, to);
  if (name == raft::metadata_log_name) return quorum_.sample_restart(trigger);
  sample_restart(name, trigger);
}

void ServerObserver::sample_restart_at_event(const runtime::ProductEvent& event) {
  using runtime::EventName;
  constexpr std::array triggers{EventName::log_truncated, EventName::log_start_moved,     EventName::local_log_start_moved,
                                EventName::segment_swap,  EventName::segment_deleted,     EventName::segment_rolled,
                                EventName::log_moved,     EventName::log_repaired,        EventName::log_cleaned,
                                EventName::log_flushed,   EventName::high_watermark_moved};
  sample_idle_restarts();
  if (std::ranges::count(triggers, event.name) == 0) return;
  const std::string_view name = event.text("partition").value_or("");
  if (find_by_name(name) != nullptr) due_restarts_.emplace(name, to_string(event.name));
}

void ServerObserver::sample_verifier() const {
  if (!cluster_.restarts || cluster_.scope.disk_corrupted() || cluster_.scope.had_disk_errors(machine_.index())) return;
  Random random{machine_.simulation().steps()};
  if (!random.chance(1, 8)) return;
  const broker::BrokerConfig& config = broker_->config();
  std::set<std::string> directories{config.metadata_log_dir};
  if (config.is_broker) directories.insert(config.log_dirs.begin(), config.log_dirs.end());
  sim::Disk& disk = machine_.disk(config.metadata_log_dir);
  // A scratch world copies from one disk.
  if (std::ranges::any_of(directories, [&](const std::string& path) { return &machine_.disk(path) != &disk; })) return;
  check_verifier(check(restart_matches_check), id_, disk.names(), directories, random,
                 [&](runtime::World& world) { return broker::verify_node(world, config); });
}

void ServerObserver::sample_idle_restarts() {
  std::erase_if(due_restarts_, [this](const auto& due) {
    const Replica* const replica = find_by_name(due.first);
    if (replica != nullptr && replica->partition.online() && !is_log_idle(replica->partition.log())) return false;
    sample_restart(due.first, due.second);
    return true;
  });
}

// A delayed marker can end a later transaction under a damaged leader too.
void ServerObserver::unobserved_log_event(const runtime::ProductEvent& event) {
  const auto name = log::parse_directory_name(event.text("partition").value_or(""));
  const broker::Partition* const partition = name ? broker_->partition(name->topic, name->partition.value()) : nullptr;
  if (event.name != runtime::EventName::records_appended || !name || partition == nullptr || !partition->online() ||
      partition->core().leader() == nullptr)
    return;
  const Offset first{event.number("first").value_or(0)};
  StoredLog files{machine_.disk(partition->log().path()), partition->log().path()};
  files.allow_gaps();
  (void)files.load(first, Offset{event.number("last").value_or(0)} + 1);
  const auto ended = cluster_.transactions.unobserved_batch_appended({name->topic, name->partition.value()},
                                                                     files.batch_at(first), machine_.simulation().now());
  if (!ended || !cluster_.scope.has_pending_markers(machine_.index(), ended->opened)) return;
  reached<"regression: a delayed marker reaches a damaged leader">();
  cluster_.scope.marker_arrived_late(ended->producer.first, ended->producer.second, ended->opened);
}

}  // namespace squall::scenarios
