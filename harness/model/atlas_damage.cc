// The fault atlas for corruption and lost files whose place is known. Nothing is waived while peers can repair the replica.
#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "harness/model/atlas.h"
#include "harness/model/atlas_waivers.h"
#include "log/topic_partition.h"
#include "raft/metadata/metadata_topic.h"

namespace squall::scenarios {
namespace {

bool lists_node(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::count(nodes, node) > 0; }

}  // namespace

std::optional<Duration> Atlas::scrub_interval() const {
  constexpr std::int64_t interval_ms_max = 60'000;
  constexpr std::int64_t rate_min = 1 << 20;
  const auto setting = [this](std::string_view key, std::int64_t otherwise) {
    const auto text = plan_.broker_value(key);
    return text ? parse_quantity(*text, Unit::count).value_or(otherwise) : otherwise;
  };
  const std::int64_t interval_ms = setting("squall.log.scrub.interval.ms", INT64_MAX);
  if (interval_ms > interval_ms_max || setting("squall.log.scrub.bytes.per.second", rate_min) < rate_min) return std::nullopt;
  return std::chrono::milliseconds{interval_ms};
}

void Atlas::damaged_at(NodeId server, StoredDamage damage, Offset committed, Instant now) {
  damaged_servers_.insert(server);
  damaged_replicas_.emplace(damage.log, server);
  DamagedLog log{.server = server, .damage = std::move(damage)};
  // A start in progress may still truncate a corrupt batch. It may also have opened a removed file already, and keep using it.
  log.was_restarted = starting_.contains(server) && log.damage.kind != StoredDamage::Kind::removed;
  if (log.damage.log == raft::metadata_log_name) {
    controller_corrupted_ = controller_corrupted_ || is_controller(server);
    forgetful_servers_.insert(server);
    metadata_damaged_.insert(server);
    if (log.damage.is_outside_batches) undetectable_metadata_damage_.insert(server);
    if (is_controller(server) && (log.damage.is_in_epoch || log.damage.is_outside_batches)) has_misleading_controller_ = true;
    lose_metadata_with(server);
  } else if (const auto name = log::parse_directory_name(log.damage.log);
             name && history_.find(name->topic, name->partition.value()) != nullptr) {
    log.partition = history_.partition_id(name->topic, name->partition.value());
    was_damaged_.insert(*log.partition);
  } else {
    // The atlas does not follow the replicas of the admin clients' own topics.
    beyond_repair_.insert(log.damage.log);
    has_copyable_damage_ = has_copyable_damage_ || log.damage.kind == StoredDamage::Kind::offset_or_epoch;
  }
  const bool is_corrupt = log.damage.kind != StoredDamage::Kind::removed;
  if (log.damage.kind == StoredDamage::Kind::offset_or_epoch) {
    log.harm_if_served = "a replica served a corrupt base offset or leader epoch, which no CRC covers";
  } else if (log.damage.kind == StoredDamage::Kind::lost_write) {
    log.harm_if_served = "a replica served clients after a phantom or misdirected write to its files";
  } else if (is_corrupt && log.damage.batch_end > committed) {
    log.harm_if_served = "a leader's batch was corrupted before it was replicated";
  } else if (is_corrupt && !scrub_interval()) {
    log.harm_if_served = "a corrupt replica served clients, and the scrubber does not run within the scenario";
  }
  damaged_logs_.push_back(std::move(log));
  review_damage(now);
}

void Atlas::metadata_repaired(NodeId server) {
  if (wipes(server) == 0 && !has_undetectable_metadata_damage(server)) lost_controllers_.erase(server);
}

void Atlas::compacted(std::string_view log, Offset end) {
  Offset& known = compacted_ends_.try_emplace(std::string{log}, end).first->second;
  known = std::max(known, end);
}

// In KRaft mode, the broker then replaces the whole replica.
bool Atlas::is_compacted_elsewhere(const DamagedLog& log) const {
  if (plan_.ensemble == 0) return false;
  const auto compacted = compacted_ends_.find(log.damage.log);
  return compacted != compacted_ends_.end() && log.damage.batch_end != no_offset && log.damage.batch_start < compacted->second;
}

std::string_view Atlas::harm_if_served(const DamagedLog& log) const {
  if (!log.is_on_disk()) return {};
  if (!log.harm_if_served.empty() || !is_compacted_elsewhere(log)) return log.harm_if_served;
  return "in ZooKeeper mode, a replica served a corrupt batch, and compaction may have changed the other replicas' copies";
}

// Adjacent corrupt batches are repaired as one range, and no peer serves a batch below the log start. In KRaft mode, the broker
// then replaces the whole replica.
void Atlas::log_starts_at(NodeId server, std::string_view log, Offset start) {
  if (plan_.ensemble == 0) return;
  const auto is_corrupt = [&](const DamagedLog& one) {
    return one.server == server && one.damage.log == log && one.partition && one.damage.batch_end != no_offset &&
           one.is_on_disk();
  };
  for (const DamagedLog& first : damaged_logs_) {
    if (!is_corrupt(first) || first.damage.batch_start > start || first.damage.batch_end <= start) continue;
    const auto precedes = [&](const DamagedLog& one) {
      return is_corrupt(one) && one.damage.batch_end == first.damage.batch_start;
    };
    if (std::ranges::none_of(damaged_logs_, precedes)) continue;
    give_up_repair(first, "in ZooKeeper mode, a corrupt range begins below the log start, where no peer serves it");
  }
}

void Atlas::launched(NodeId server) {
  starting_.insert(server);
  if (had_metadata_damage(server)) forget_metadata_of(server);
  for (DamagedLog& log : damaged_logs_) {
    if (log.server != server) continue;
    log.was_restarted = true;
    log.served.reset();
  }
}

bool Atlas::is_damaged(PartitionId id, NodeId server) const {
  return unlocated_damage_.contains(server) ||
         std::ranges::any_of(damaged_logs_, [&](const DamagedLog& log) { return log.partition == id && log.server == server; });
}

bool Atlas::has_damage(std::string_view log, NodeId server) const {
  return unlocated_damage_.contains(server) || beyond_repair_.contains(log) ||
         std::ranges::any_of(damaged_logs_, [&](const DamagedLog& one) {
           return one.server == server && one.damage.log == log && one.is_on_disk();
         });
}

int Atlas::faults_on(NodeId server, std::string_view log) const {
  return static_cast<int>(damaged_replicas_.count({std::string{log}, server}));
}

bool Atlas::was_damaged(NodeId server, std::string_view log) const {
  return unlocated_damage_.contains(server) || faults_on(server, log) > 0;
}

bool Atlas::was_damaged_anywhere(std::string_view log) const {
  return std::ranges::any_of(damaged_servers_, [&](NodeId server) { return was_damaged(server, log); });
}

bool Atlas::may_serve_damage(NodeId server, Instant since) const {
  // Without an intact copy, lost records and producer state can cause errors on every server.
  if (!unlocated_damage_.empty() || !lost_partitions_.empty() || has_copyable_damage_) return true;
  const auto matches = [server](NodeId one) { return server == no_node || one == server; };
  const auto is_permanent = [&](const auto& replica) {
    return matches(replica.second) && beyond_repair_.contains(replica.first);
  };
  // A replica that went offline serves again shortly after its files are repaired.
  const auto is_recent = [&](const auto& repair) { return matches(repair.first) && since < repair.second + stale_for; };
  return std::ranges::any_of(damaged_logs_, matches, &DamagedLog::server) ||
         std::ranges::any_of(damaged_replicas_, is_permanent) || std::ranges::any_of(repaired_at_, is_recent);
}

bool Atlas::is_unrepaired(NodeId server, std::string_view log) const {
  const auto is_this = [&](const DamagedLog& one) { return one.server == server && one.damage.log == log; };
  if (unlocated_damage_.contains(server) || beyond_repair_.contains(log) || std::ranges::any_of(damaged_logs_, is_this))
    return true;
  const auto name = log::parse_directory_name(log);
  if (unlocated_damage_.empty() || !name || log == raft::metadata_log_name) return false;
  // The atlas does not know the replicas of a partition without a history.
  return history_.find(name->topic, name->partition.value()) == nullptr ||
         damaged_.contains(history_.partition_id(name->topic, name->partition.value()));
}

std::vector<std::pair<NodeId, StoredDamage>> Atlas::repairable_corruption() const {
  std::vector<std::pair<NodeId, StoredDamage>> found;
  for (const DamagedLog& log : damaged_logs_) {
    // A batch that has moved within a compaction gap leaves a valid log, so the broker cannot find the corruption.
    const auto compacted = compacted_ends_.find(log.damage.log);
    if (log.damage.fits_gap && compacted != compacted_ends_.end() && log.damage.batch_start < compacted->second) continue;
    const bool is_corrupt = log.damage.kind != StoredDamage::Kind::removed && log.is_on_disk() && !is_compacted_elsewhere(log);
    if (is_corrupt && log.partition && !damaged_.contains(*log.partition)) found.emplace_back(log.server, log.damage);
  }
  return found;
}

bool Atlas::may_have_corruption_in_removed_file() const {
  return std::ranges::any_of(damaged_logs_, [&](const DamagedLog& corrupt) {
    if (corrupt.damage.kind == StoredDamage::Kind::removed || !corrupt.partition || corrupt.is_on_disk()) return false;
    return std::ranges::any_of(damaged_logs_, [&](const DamagedLog& log) {
      return log.damage.kind == StoredDamage::Kind::removed && log.is_on_disk() && log.server == corrupt.server &&
             log.partition == corrupt.partition;
    });
  });
}

void Atlas::give_up_repair(const DamagedLog& log, std::string_view reason) {
  beyond_repair_.insert(log.damage.log);
  lost_partitions_.insert(*log.partition);
  if (damaged_.insert(*log.partition).second)
    excuse(*log.partition, 0, no_intact_replica_waiver, {checks_.now(), std::string{reason}});
}

void Atlas::damaged_replica_leads(PartitionId id, NodeId leader, bool unclean, Instant now) {
  const PartitionView* const partition = seen(id);
  for (const DamagedLog& log : damaged_logs_) {
    if (log.partition != id || log.server != leader) continue;
    if (unclean || partition == nullptr || !another_is_clean(id, *partition, leader, now)) {
      give_up_repair(log, no_intact_replica);
    } else if (!harm_if_served(log).empty()) {
      give_up_repair(log, harm_if_served(log));
    }
  }
}

// A start may have removed the damage together with good records. The replica is then complete only once it has caught up.
bool Atlas::is_repaired(const DamagedLog& log, Instant now) {
  if (log.is_on_disk()) return false;
  if (!log.was_restarted || !log.partition) return true;
  const PartitionView* const partition = seen(*log.partition);
  if (partition == nullptr) return false;
  // The only ISR member may have been elected with whatever it has.
  if (lists_node(partition->in_sync, log.server))
    return partition->in_sync.size() > 1 && log.served && now >= *log.served + stale_for;
  return log.served && partition->leader != no_node && !lists_node(partition->eligible, log.server) &&
         !may_elect_uncleanly(history_.partition(*log.partition).topic());
}

void Atlas::review_damage(Instant now) {
  // The scrubber restores a removed segment from the open file, and any corrupt batches with it.
  std::set<std::pair<NodeId, std::string>> restorable;
  for (const DamagedLog& log : damaged_logs_) {
    if (log.damage.kind == StoredDamage::Kind::removed && log.is_on_disk()) restorable.emplace(log.server, log.damage.log);
  }
  std::erase_if(damaged_logs_, [&](const DamagedLog& log) {
    if (restorable.contains({log.server, log.damage.log}) || !is_repaired(log, now)) return false;
    repaired_at_[log.server] = now;
    return true;
  });
  for (const DamagedLog& log : damaged_logs_) {
    if (!log.partition) continue;
    const PartitionId id = *log.partition;
    const PartitionView* const partition = seen(id);
    if (partition == nullptr) {
      give_up_repair(log, no_intact_replica);
      continue;
    }
    const bool is_electable = lists_node(partition->in_sync, log.server) || lists_node(partition->eligible, log.server) ||
                              partition->leader == no_node;
    const bool may_serve = partition->leader == log.server || has_deposed_leader(id) || plan_.may_read_from_followers();
    if (is_electable && !another_is_clean(id, *partition, log.server, now)) {
      give_up_repair(log, no_intact_replica);
    } else if (may_serve && !harm_if_served(log).empty()) {
      give_up_repair(log, harm_if_served(log));
    }
  }
}

}  // namespace squall::scenarios
