#include "broker/control/replica_placements.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "broker/partition/possible_loss.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/damage/damage.h"
#include "core/log/damage/repair.h"
#include "core/log/directory/lost_dirs.h"
#include "core/log/move/diverged_copies.h"
#include "raft/metadata/resigned_replica.h"

namespace squall::broker {
namespace {

// Zero for Kafka's reserved ids, such as UNASSIGNED and LOST.
Uuid assigned_directory(const raft::PartitionImage& state, NodeId broker) {
  const Uuid id = state.directory_of(broker).value_or(Uuid{});
  return id.most_significant == 0 && id.least_significant <= lost_directory.least_significant ? Uuid{} : id;
}

// No other copy can have led since. A partition gets a new epoch when it loses its leader.
bool has_last_leader_epoch(const log::Log& log, const raft::PartitionImage& state) {
  return log.latest_epoch() == (state.leader == no_node ? state.leader_epoch - 1 : state.leader_epoch);
}

bool is_only_isr_member(const raft::PartitionImage& state, NodeId broker) {
  return state.in_sync_replicas.size() == 1 && state.in_sync_replicas.contains(broker);
}

// The controller will elect this replica, although it may count its shutdown as unclean.
bool is_last_leader(const raft::PartitionImage& state, NodeId broker) {
  return state.leader == no_node && state.replicas.size() > 1 && !state.eligible_leader_replicas().contains(broker) &&
         (state.last_known_leaders().contains(broker) || is_only_isr_member(state, broker));
}

void list_older_copy(log::Log& log) {
  const Offset end = log.log_end_offset();
  log::list_damage(
      log,
      {.kind = log::DamageKind::end_missing, .from = end, .to = end, .last_epoch = log.latest_epoch(), .may_end_later = true});
  log::report_damage(log,
                     "the log directory is from before this broker's last run, as after a restore from a backup; "
                     "start the other replicas, and the broker copies their newer records");
}

// Only a log without other damage gets `end_missing`, so the return of its directory may clear that kind.
log::Damage damage_of_absent_directory(const log::Log& log) {
  log::Damage damage{.kind = log::DamageKind::directory_missing, .from = log.log_end_offset(), .to = log::unknown_end};
  if (const auto known = log::damage_of(log)) {
    if (!known->is_at_end()) damage.kind = known->kind;
    damage.from = std::min(damage.from, known->from);
  } else if (damage.from > Offset{0}) {
    damage.kind = log::DamageKind::end_missing;
  } else {
    damage.is_refill = true;
  }
  return damage;
}

}  // namespace

std::map<Uuid, std::string> missing_directories(const PlacementRecord& record, const log::LogManager& logs) {
  std::map<Uuid, std::string> missing = record.directories;
  for (const log::LogDirInfo& dir : logs.dirs()) {
    std::erase_if(missing,
                  [&](const auto& one) { return one.first == dir.directory_id || (!dir.online && one.second == dir.path); });
  }
  return missing;
}

void ReplicaPlacements::check(const raft::MetadataImage& image, PlacementRecord stored,
                              const std::function<bool()>& is_older_copy) {
  SQUALL_ASSERT(!setup_.partitions.is_loaded(), "no replica has a role before its placement is checked");
  const log::LogManager& logs = setup_.storage.logs();
  const NodeId self = setup_.config.node_id;
  stored_ = std::move(stored);
  record_ = stored_;
  newly_missing_ = missing_directories(record_, logs);
  record_.missing.insert(record_.directories.begin(), record_.directories.end());  // `store` keeps those that are needed
  has_offline_directory_ = !std::ranges::all_of(logs.dirs(), &log::LogDirInfo::online);
  log::unmark_returned_directories(setup_.world, logs);
  for (const auto& [id, path] : newly_missing_) {
    marked_.insert(id);
    log::mark_lost_directory(setup_.world, logs, id);
  }
  open_compared_logs(image);
  std::vector<std::shared_ptr<log::Log>> next_leaders;
  const bool was_clean = logs.was_clean_shutdown() && newly_missing_.empty();
  for (const auto& [name, topic] : image.topics) {
    for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
      const raft::PartitionImage& state = topic->partitions[i];
      if (!state.replicas.contains(self)) continue;
      const raft::PartitionKey key{topic->id, static_cast<std::int32_t>(i)};
      check_replica(key, {name, PartitionIndex{key.partition}}, state);
      const auto copy = was_clean && is_last_leader(state, self) ? logs.find({name, PartitionIndex{key.partition}}) : nullptr;
      if (copy != nullptr && copy->topic_id() == key.topic && !log::damage_of(*copy)) next_leaders.push_back(copy);
      if (!was_clean && state.replicas.size() > 1 && is_only_isr_member(state, self) && state.leader_epoch > LeaderEpoch{0})
        last_in_sync_.insert(key);
    }
  }
  if (!next_leaders.empty() && is_older_copy && is_older_copy()) {
    for (const auto& copy : next_leaders) list_older_copy(*copy);
  }
  // The next start would take a copy in `listed_in` without stored damage for a repaired one.
  for (auto& [key, replica] : record_.replicas) {
    const auto known = stored_.replicas.find(key);
    const Uuid before = known == stored_.replicas.end() ? Uuid{} : known->second.listed_in;
    if (replica.listed_in == before) continue;
    const auto copy = logs.find({image.find(key.topic)->name, PartitionIndex{key.partition}});
    if (copy == nullptr || !log::store_damage_or_fail(*copy)) replica.listed_in = before;
  }
  setup_.storage.logs().store_damage();
  // No log is created while a directory is offline, so the next start must look for the same directories.
  const std::vector<log::LogDirInfo> dirs = logs.dirs();
  if (std::ranges::all_of(dirs, &log::LogDirInfo::online)) record_.directories.clear();
  for (const log::LogDirInfo& dir : dirs) {
    const bool holds_record = !setup_.config.uses_znodes() && dir.path == setup_.config.metadata_log_dir;
    if (dir.online && !holds_record) record_.directories[dir.directory_id] = dir.path;
  }
  store();
}

// The log of a replica that is in its place, and that no election depends on, need not be open.
void ReplicaPlacements::open_compared_logs(const raft::MetadataImage& image) {
  log::LogManager& logs = setup_.storage.logs();
  std::vector<log::TopicPartition> names = logs.unopened_logs();
  std::erase_if(names, [&](const log::TopicPartition& name) {
    const MetadataImage::Topic topic = image.find(name.topic);
    const PartitionImage* const state = topic == nullptr ? nullptr : topic->partition(name.partition.value());
    if (state == nullptr || !newly_missing_.empty() || record_.replicas.contains({topic->id, name.partition.value()}))
      return false;
    const Uuid directory = assigned_directory(*state, setup_.config.node_id);
    return (directory.is_zero() || logs.is_online(directory)) && may_stay_closed(*state, setup_.config.node_id);
  });
  logs.open_logs(names);
}

void ReplicaPlacements::check_replica(raft::PartitionKey key, const log::TopicPartition& name,
                                      const raft::PartitionImage& state) {
  log::LogManager& logs = setup_.storage.logs();
  PlacementRecord::Replica replica{.directory = assigned_directory(state, setup_.config.node_id)};
  if (const Uuid own = raft::resigned_directory(replica.directory); logs.is_online(own) || record_.missing.contains(own))
    replica.directory = own;
  if (const auto known = record_.replicas.find(key); known != record_.replicas.end()) replica = known->second;
  std::shared_ptr<log::Log> found = logs.find(name);
  if (found != nullptr && found->topic_id() != key.topic && !found->topic_id().is_zero()) found = nullptr;
  const auto damage = found == nullptr ? std::nullopt : log::damage_of(*found);
  const bool was_listed = found != nullptr && found->directory_id() == replica.listed_in;

  if (logs.is_online(replica.directory)) {
    if (!damage || damage->kind != log::DamageKind::end_missing) return;
    // Either the directory is back and has no other copy, or the start has kept the right one of two copies.
    const bool is_confirmed = was_listed
                                  ? damage->to == log::unknown_end
                                  : found->directory_id() == replica.directory && log::is_chosen_copy(setup_.world, *found);
    if (is_confirmed) log::forget_damage(*found);
    return;
  }
  if (was_listed) {  // without damage, it has been repaired or its loss was accepted
    if (damage) report_absent_directory(*found, replica.directory);
    return;
  }
  if (replica.directory.is_zero()) {
    // A crash may have come between the creation of the empty log and the listing of its damage.
    const bool is_unused = found == nullptr || (found->log_end_offset() == Offset{0} && found->latest_epoch() == no_epoch);
    if (newly_missing_.empty() || !is_unused) return;
    if (newly_missing_.size() == 1) replica.directory = newly_missing_.begin()->first;
  } else if (found != nullptr && has_last_leader_epoch(*found, state)) {
    return;
  } else if (!has_offline_directory_ && marked_.insert(replica.directory).second) {
    log::mark_lost_directory(setup_.world, logs, replica.directory);
  }
  const auto created = logs.create_log(name, key.topic, log::PartitionAge::known);
  if (!created) return;  // a directory is offline, so the replica is too
  reached<"broker: a start lacks the directory of a replica">();
  log::Log& copy = **created;
  log::list_damage(copy, damage_of_absent_directory(copy));
  report_absent_directory(copy, replica.directory);
  if (!copy.is_offline()) replica.listed_in = copy.directory_id();
  record_.replicas[key] = replica;
}

void ReplicaPlacements::report_absent_directory(const log::Log& log, Uuid directory) const {
  std::string place;
  for (const auto& [id, path] : directory.is_zero() ? newly_missing_ : record_.missing) {
    if (!directory.is_zero() && id != directory) continue;
    place += fmt::format("{}{} (directory.id {})", place.empty() ? "" : " or ", path, id.to_string());
  }
  if (place.empty())
    place = directory.is_zero() ? "another log directory" : "the log directory with directory.id " + directory.to_string();
  log::report_damage(log,
                     fmt::format("this replica was in {}, which is not mounted, offline, emptied or no longer in log.dirs; "
                                 "if that disk still has its data, stop this broker and bring the directory back; "
                                 "otherwise log-refilled or log-repaired follows if a peer has the records",
                                 place));
}

void ReplicaPlacements::note_new_replicas(const raft::MetadataImage& image, const std::string& topic) {
  if (setup_.storage.logs().all_usable()) return;
  const auto wanted = image.find(topic);
  for (std::size_t i = 0; wanted != nullptr && i < wanted->partitions.size(); ++i) {
    const raft::PartitionKey key{wanted->id, static_cast<std::int32_t>(i)};
    const bool is_new = setup_.partitions.table().find(key.topic, key.partition) == nullptr &&
                        !setup_.partitions.table().closed().contains({topic, PartitionIndex{key.partition}});
    if (is_new && wanted->partitions[i].replicas.contains(setup_.config.node_id)) record_.replicas[key] = {};
  }
}

void ReplicaPlacements::update(const raft::MetadataImage& image) {
  if (!setup_.partitions.is_loaded()) return;
  report_restarted_leaders(image);
  for (auto entry = record_.replicas.begin(); entry != record_.replicas.end();) {
    auto& [key, replica] = *entry;
    const raft::PartitionImage* const state = image.find(key);
    const PartitionRef& partition = setup_.partitions.table().find(key.topic, key.partition);
    bool is_needed = state != nullptr && partition != nullptr;
    if (is_needed && partition->online() && !log::damage_of(partition->log())) {
      replica = {.directory = partition->directory()};
      is_needed = assigned_directory(*state, setup_.config.node_id) != replica.directory;
    }
    entry = is_needed ? std::next(entry) : record_.replicas.erase(entry);
  }
  store();
}

void ReplicaPlacements::report_restarted_leaders(const raft::MetadataImage& image) {
  std::erase_if(last_in_sync_, [&](raft::PartitionKey key) {
    const raft::PartitionImage* const state = image.find(key);
    const PartitionRef& partition = setup_.partitions.table().find(key.topic, key.partition);
    if (state == nullptr || partition == nullptr || !is_only_isr_member(*state, setup_.config.node_id)) return true;
    if (state->leader != setup_.config.node_id) return false;
    // Damage and unclean elections have their own reports.
    if (partition->online() && state->recovery != raft::LeaderRecovery::recovering) {
      report_possible_loss(setup_.world, partition->log(), LossCause::unclean_shutdown);
    }
    return true;
  });
}

// A failed write is repeated at the next image.
void ReplicaPlacements::store() {
  std::erase_if(record_.missing, [this](const auto& dir) {
    return setup_.storage.logs().is_online(dir.first) ||
           std::ranges::none_of(record_.replicas, [&](const auto& replica) { return replica.second.directory == dir.first; });
  });
  if (record_ != stored_ && store_(record_)) stored_ = record_;
}

}  // namespace squall::broker
