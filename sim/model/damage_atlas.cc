#include "sim/model/damage_atlas.h"

#include <algorithm>

#include "core/base/reached.h"
#include "core/log/topic_partition.h"
#include "raft/metadata/metadata_topic.h"

namespace squall::scenarios {

bool DamageAtlas::is_compacted(const DamagedLog& log) const {
  const auto end = compacted_ends_.find(log.damage.log);
  return end != compacted_ends_.end() && log.damage.batch_start < end->second;
}

void DamageAtlas::compacted(std::string_view log, Offset end) {
  Offset& known = compacted_ends_.try_emplace(std::string{log}, end).first->second;
  known = std::max(known, end);
}

bool DamageAtlas::is_damaged(PartitionId id, NodeId server) const {
  return unlocated_damage_.contains(server) ||
         std::ranges::any_of(damaged_logs_, [&](const DamagedLog& log) { return log.partition == id && log.server == server; });
}

bool DamageAtlas::has_damage(std::string_view log, NodeId server) const {
  return unlocated_damage_.contains(server) || beyond_repair_.contains(log) ||
         std::ranges::any_of(damaged_logs_, [&](const DamagedLog& one) {
           return one.server == server && one.damage.log == log && one.is_on_disk();
         });
}

int DamageAtlas::faults_on(NodeId server, std::string_view log) const {
  return static_cast<int>(damaged_replicas_.count({std::string{log}, server}));
}

bool DamageAtlas::was_damaged(NodeId server, std::string_view log) const {
  return unlocated_damage_.contains(server) || faults_on(server, log) > 0;
}

bool DamageAtlas::was_damaged_anywhere(std::string_view log) const {
  return std::ranges::any_of(damaged_servers_, [&](NodeId server) { return was_damaged(server, log); });
}

bool DamageAtlas::is_unrepaired(NodeId server, std::string_view log) const {
  const auto is_this = [&](const DamagedLog& one) { return one.server == server && one.damage.log == log; };
  if (unlocated_damage_.contains(server) || beyond_repair_.contains(log) || std::ranges::any_of(damaged_logs_, is_this))
    return true;
  const auto name = log::parse_directory_name(log);
  if (unlocated_damage_.empty() || !name || log == raft::metadata_log_name) return false;
  // The atlas does not know the replicas of a partition without a history.
  return history_.find(name->topic, name->partition.value()) == nullptr ||
         damaged_.contains(history_.partition_id(name->topic, name->partition.value()));
}

std::vector<std::pair<NodeId, StoredDamage>> DamageAtlas::repairable_corruption() const {
  std::vector<std::pair<NodeId, StoredDamage>> found;
  for (const DamagedLog& log : damaged_logs_) {
    // A batch that has moved within a compaction gap leaves a valid log, so the broker cannot find the corruption.
    if (log.damage.fits_gap && is_compacted(log)) {
      reached<"regression: a corrupt base offset stays within a compaction gap">();
      continue;
    }
    const bool is_corrupt = log.damage.kind != StoredDamage::Kind::removed && log.is_on_disk();
    if (is_corrupt && log.partition && !damaged_.contains(*log.partition)) found.emplace_back(log.server, log.damage);
  }
  return found;
}

bool DamageAtlas::may_serve_corrupt_batch(NodeId server) const {
  return std::ranges::any_of(damaged_logs_, [&](const DamagedLog& log) {
    const bool has_copy = log.partition && (expects_repair(*log.partition) || (log.was_committed && log.holders.size() > 1));
    return log.server == server && has_copy && log.damage.batch_end != no_offset && !log.has_new_process;
  });
}

bool DamageAtlas::may_have_corruption_in_removed_file() const {
  return std::ranges::any_of(damaged_logs_, [&](const DamagedLog& corrupt) {
    if (corrupt.damage.kind == StoredDamage::Kind::removed || !corrupt.partition || corrupt.is_on_disk()) return false;
    return std::ranges::any_of(damaged_logs_, [&](const DamagedLog& log) {
      return log.damage.kind == StoredDamage::Kind::removed && log.is_on_disk() && log.server == corrupt.server &&
             log.partition == corrupt.partition;
    });
  });
}

}  // namespace squall::scenarios
