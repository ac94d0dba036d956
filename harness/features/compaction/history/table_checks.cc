#include "harness/features/compaction/history/table_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

namespace squall::scenarios {

WriteId TableChecks::add(TableWrite write) {
  Partition& partition = partitions_.at(write.partition);
  if (!partition.first_write) partition.first_write = write.sent;
  partition.keys[write.key].writes.push_back(writes_.size());
  writes_.push_back(std::move(write));
  return writes_.size() - 1;
}

// A replica that misses a marker gives the transaction the outcome of the producer's next one, or keeps it open.
bool TableChecks::are_transactions_reliable(PartitionId id) const {
  const Partition& partition = partitions_.at(id);
  if (!partition.rules.is_transactional) return true;
  const bool may_miss_markers = partition.lagged_at && partition.first_write &&
                                *partition.lagged_at - *partition.first_write >= partition.rules.delete_retention;
  return !transactions_lost_ && !may_miss_markers && history_.partition(id).excused_until() == Instant{};
}

bool TableChecks::may_be_lost(const TableWrite& write) const {
  return history_.partition(write.partition).excused(write.sent, write.offset < 0 ? INT64_MAX - 1 : write.offset);
}

std::string TableChecks::show(const TableWrite& write) const {
  return fmt::format("the {} of key \"{}\" at offset {} of {}", write.is_delete ? "tombstone" : "value", write.key,
                     write.offset, history_.partition(write.partition).name());
}

bool TableChecks::check_record(const TableRestore& restore, const RestoredRecord& record) {
  const TableRules& rules = partitions_.at(restore.partition).rules;
  const TableWrite* const write = record.write < writes_.size() ? &writes_[record.write] : nullptr;
  const auto subject = [&] {
    return fmt::format("offset {} of {}", record.offset, history_.partition(restore.partition).name());
  };
  const bool is_intact = write != nullptr && record.is_intact && write->partition == restore.partition &&
                         write->key == record.key && write->is_delete == record.is_tombstone &&
                         (!rules.keeps_create_time || write->timestamp_ms == record.timestamp_ms);
  intact_.at(restore.at).expect(is_intact, "changed", subject_of(restore, record.offset), [&] {
    return subject() + " is not a record that a client wrote";
  });
  if (!is_intact) return false;
  // Retention takes a producer's state with its records, so a retry may be appended again.
  const bool may_move = write->offset < 0 || may_be_lost(*write) || rules.has_retention ||
                        history_.partition(restore.partition).excused(write->sent, record.offset);
  intact_.at(restore.at).expect(may_move || write->offset == record.offset, "copied", subject_of(restore, record.offset), [&] {
    return fmt::format("{} is a copy of {}", subject(), show(*write));
  });
  if (!are_transactions_reliable(restore.partition)) return true;
  const bool is_open = write->outcome == TableWrite::Outcome::open;
  aborted_.at(restore.at)
      .expect(!is_open && write->outcome != TableWrite::Outcome::aborted, "uncommitted_read",
              subject_of(restore, record.offset), [&] {
                return fmt::format("a read_committed restore returned {}, which {}", subject(),
                                   is_open ? "is not committed yet" : "was aborted or rejected");
              });
  return true;
}

// Offsets are reused after a loss, so this compares the writes that were sent last.
bool TableChecks::is_lost(const TableRestore& restore, const Key& key, const RestoredRecord* found) const {
  const bool has_retention = partitions_.at(restore.partition).rules.has_retention;
  for (const WriteId id : std::views::reverse(key.writes)) {
    const TableWrite& write = writes_[id];
    if (found != nullptr && found->write == id) return false;
    if (write.outcome == TableWrite::Outcome::unknown && write.is_delete && found == nullptr) return false;
    if (write.outcome != TableWrite::Outcome::committed) continue;
    if (found != nullptr) return found->offset <= write.offset && !(write.is_delete && found->is_tombstone);
    return !write.is_delete && !(has_retention && write.offset < restore.start);
  }
  return false;
}

void TableChecks::check_lag(const TableRestore& restore, const TableWrite& write) {
  if (restore.at - write.sent >= partitions_.at(restore.partition).rules.min_lag || write.offset < restore.start) return;
  const bool is_read = std::ranges::binary_search(restore.records, write.offset, {}, &RestoredRecord::offset);
  lag_.at(restore.at).expect(is_read, "young_record_missing", subject_of(restore, write.offset), [&] {
    return fmt::format("a restore missed {}, which was written {} ms ago", show(write), to_ms(restore.at - write.sent));
  });
}

void TableChecks::check_key(const TableRestore& restore, Key& key, const RestoredRecord* found) {
  using enum TableWrite::Outcome;
  const TableRules& rules = partitions_.at(restore.partition).rules;
  const TableWrite* latest = nullptr;
  for (const WriteId id : key.writes) {
    const TableWrite& write = writes_[id];
    const bool is_covered = restore.is_final || write.offset < restore.end;
    if (write.outcome != committed || write.offset < 0 || !is_covered || may_be_lost(write)) continue;
    check_lag(restore, write);
    if (latest == nullptr || write.offset > latest->offset) latest = &write;
  }
  if (latest == nullptr || (rules.has_retention && latest->offset < restore.start)) return;
  // The cleaner may have removed `latest` in favour of a write that this restore cannot have read.
  const bool is_after_losses = latest->sent >= history_.partition(restore.partition).excused_until();
  const auto hides_latest = [&](WriteId id) {
    const TableWrite& write = writes_[id];
    if (write.outcome == aborted || write.outcome == open) return false;
    if (may_be_lost(write) && !is_after_losses) return true;
    if (write.offset >= 0 && write.offset <= latest->offset) return false;
    const bool may_have_expired = write.is_delete && restore.at - write.sent >= rules.delete_retention;
    return may_have_expired || (!restore.is_final && (write.offset < 0 || write.offset >= restore.end));
  };
  const bool is_current = found != nullptr && found->offset >= latest->offset;
  if (!is_current && std::ranges::any_of(key.writes, hides_latest)) return;
  if (latest->is_delete) return check_deleted_key(restore, key, *latest, is_current ? nullptr : found);
  latest_.at(restore.at).expect(is_current, "latest_missing", subject_of(restore, latest->offset), [&] {
    return fmt::format("a restore of offsets {} to {} lacks {}; {}", restore.start, restore.end, show(*latest),
                       found == nullptr ? "the key is missing" : fmt::format("it ends with offset {}", found->offset));
  });
}

// `found` is the last record of the key that the restore returned, if that precedes the tombstone.
void TableChecks::check_deleted_key(const TableRestore& restore, Key& key, const TableWrite& tombstone,
                                    const RestoredRecord* found) {
  const Partition& partition = partitions_.at(restore.partition);
  const Duration retention = partition.rules.delete_retention;
  const bool returns = found != nullptr && !found->is_tombstone;
  if (returns && restore.at - tombstone.sent >= retention) {
    // Only a replica outside the ISR can lack a tombstone that its leader has removed.
    if (partition.lagged_at && *partition.lagged_at - tombstone.sent >= retention) {
      returned_keys_[restore.partition].insert(tombstone.key);
      return;
    }
    // A slow restore may read the value before one cleaning and miss the tombstone after another. The next one cannot.
    if (!key.suspect || key.suspect->first != found->write) key.suspect = {found->write, restore.at};
    if (restore.begun <= key.suspect->second) return;
  }
  deleted_.at(restore.at).expect(!returns, "key_returned", subject_of(restore, tombstone.offset), [&] {
    return fmt::format("a restore returned the value at offset {}, but not {}", found->offset, show(tombstone));
  });
}

void TableChecks::restored(const TableRestore& restore) {
  std::map<std::string_view, const RestoredRecord*> table;
  for (const RestoredRecord& record : restore.records) table[record.key] = &record;
  const auto last_record_of = [&](const std::string& key) { return table.contains(key) ? table.at(key) : nullptr; };
  Partition& partition = partitions_.at(restore.partition);
  if (restore.is_final) {
    partition.lost_keys = std::ranges::count_if(
        partition.keys, [&](const auto& key) { return is_lost(restore, key.second, last_record_of(key.first)); });
  }
  // The restore may have read two different logs.
  if (history_.partition(restore.partition).excused(restore.begun, INT64_MAX - 1)) return;
  const PartitionHistory& history = history_.partition(restore.partition);
  if (history.preload().batches > 0 && !restore.is_final) {
    latest_.at(restore.at)
        .expect(restore.preloaded_end >= std::min({history.preload().end(), history.excused_from(), restore.end}),
                "preload_missing", subject_of(restore, restore.preloaded_end), [&] {
                  return fmt::format("a restore of {} lacks the preloaded record at offset {}", history.name(),
                                     restore.preloaded_end);
                });
  }
  std::int64_t next = restore.start;
  for (const RestoredRecord& record : restore.records) {
    intact_.at(restore.at).expect(record.offset >= next, "out_of_order", subject_of(restore, record.offset), [&] {
      return fmt::format("a restore of {} read offset {} after offset {}", history_.partition(restore.partition).name(),
                         record.offset, next - 1);
    });
    next = record.offset + 1;
    if (!check_record(restore, record)) return;
  }
  if (!are_transactions_reliable(restore.partition)) return;
  for (auto& [name, key] : partition.keys) check_key(restore, key, last_record_of(name));
}

}  // namespace squall::scenarios
