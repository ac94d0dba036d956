#include "core/log/move/diverged_copies.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/log/damage/damage.h"
#include "core/log/files.h"
#include "core/log/log.h"
#include "core/log/move/copy_comparison.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

struct DivergedCopy {
  LogDir* dir = nullptr;
  CopyEnd end;
  Offset end_max{0};  // also covers flushed records that corruption hides
  Offset high_watermark{0};
};

// Nothing if the file is missing. An I/O error fails `dir`.
std::optional<ByteBuffer> read_dir_file(LogDir& dir, std::string_view name) {
  auto bytes = read_file(dir.world(), fmt::format("{}/{}", dir.path(), name));
  if (bytes) return *std::move(bytes);
  (void)dir.fail(bytes.error(), name);
  return std::nullopt;
}

DivergedCopy read_diverged_copy(LogDir& dir, const TopicPartition& partition) {
  const CopyEnd end = read_copy_end(dir, partition);
  return {.dir = &dir,
          .end = end,
          .end_max = std::max(end.offset, checkpointed_offset(dir, recovery_point_checkpoint_name, partition)),
          .high_watermark = checkpointed_offset(dir, high_watermark_checkpoint_name, partition)};
}

// Only one of two conflicting batches can be committed, and no batch after the other one.
bool is_uncommitted_tail(const DivergedCopy& kept, const DivergedCopy& other, const CopyDifference& difference) {
  return difference.is_conflict && kept.high_watermark > difference.offset && other.high_watermark <= difference.offset;
}

DamageList stored_damage_list(LogDir& dir) {
  const auto bytes = read_dir_file(dir, damage_list_name);
  return bytes ? parse_damage_list(as_text(*bytes)).value_or(DamageList{}) : DamageList{};
}

constexpr std::string_view chosen_copy_name = "chosen-copy";

std::string chosen_copy_text(const Damage& damage) { return fmt::format("{} {}\n", damage.from, damage.to); }

// `LogDir::store_damage` would also write a checkpoint without the logs, which are not loaded yet.
bool list_unconfirmed_copy(LogDir& dir, const TopicPartition& partition, const Damage& damage) {
  DamageList list = stored_damage_list(dir);
  if (!dir.online()) return false;
  Damage& listed = list.try_emplace(partition, damage).first->second;
  if (!damage.is_at_end()) listed.kind = damage.kind;
  listed.from = std::min(listed.from, damage.from);
  listed.to = std::max(listed.to, damage.to);
  const std::string path = fmt::format("{}/{}", dir.path(), damage_list_name);
  const auto written = write_file_atomically(dir.world(), path, as_bytes(damage_list_text(list)));
  // A full directory stays online: without it, the broker would use the older copy.
  if (!written && written.error() != runtime::IoError::no_space) (void)dir.fail(written.error(), damage_list_name);
  return written.has_value();
}

}  // namespace

LogDir* choose_diverged_copy(std::span<LogDir* const> copies, const TopicPartition& partition) {
  SQUALL_ASSERT(copies.size() > 1, "there is a choice");
  std::vector<DivergedCopy> found;
  found.reserve(copies.size());
  for (LogDir* const dir : copies) found.push_back(read_diverged_copy(*dir, partition));
  const DivergedCopy& kept = *std::ranges::max_element(found, {}, &DivergedCopy::end);
  // The range ends after the kept log, so only a leader's response can complete the repair.
  Damage damage{.kind = DamageKind::end_missing, .from = kept.end_max, .to = kept.end_max + 1};
  bool is_confirmed = true;
  for (const DivergedCopy& other : found) {
    if (&other == &kept) continue;
    const CopyDifference difference = first_difference(*kept.dir, *other.dir, partition);
    if (is_uncommitted_tail(kept, other, difference)) continue;
    is_confirmed = false;
    if (difference.is_corrupt) damage.kind = DamageKind::corrupt_batch;
    damage.from = std::min(damage.from, difference.offset);
    damage.to = std::max(damage.to, other.end_max);
  }
  if (!std::ranges::all_of(copies, &LogDir::online)) return nullptr;
  if (is_confirmed) return kept.dir;
  if (damage.is_at_end() && kept.end.offset == kept.end_max && !stored_damage_list(*kept.dir).contains(partition)) {
    // Without this file, only a leader can confirm the choice.
    const std::string path = fmt::format("{}/{}/{}", kept.dir->path(), directory_name(partition), chosen_copy_name);
    (void)write_file_atomically(kept.dir->world(), path, as_bytes(chosen_copy_text(damage)));
  }
  const bool is_listed = list_unconfirmed_copy(*kept.dir, partition, damage);
  const std::string remedy =
      is_listed ? fmt::format(
                      "the copy in {} is used and the others become -stray directories, which may hold the only copy of "
                      "some records; keep them until log-repaired follows",
                      kept.dir->path())
                : fmt::format("cannot write {}/{}; free space there or repair the disk, then start again", kept.dir->path(),
                              damage_list_name);
  kept.dir->world().emit(runtime::EventName::log_damaged, {{"partition", directory_name(partition)},
                                                           {"from", damage.from.value()},
                                                           {"to", damage.to.value()},
                                                           {"reason", diverged_copies_reason},
                                                           {"remedy", remedy}});
  return is_listed ? kept.dir : nullptr;
}

bool is_chosen_copy(runtime::World& world, const Log& log) {
  const auto bytes = read_file(world, fmt::format("{}/{}", log.path(), chosen_copy_name)).value_or(std::nullopt);
  const auto damage = damage_of(log);
  return bytes && damage && as_text(*bytes) == chosen_copy_text(*damage);
}

bool is_placeholder_copy(LogDir& dir, const TopicPartition& partition) {
  const DamageList list = stored_damage_list(dir);
  const auto listed = list.find(partition);
  return listed != list.end() && (listed->second.to == unknown_end || listed->second.kind == DamageKind::directory_missing);
}

void unlist_copy(LogDir& dir, const TopicPartition& partition) {
  DamageList list = stored_damage_list(dir);
  if (list.erase(partition) == 0) return;
  const std::string path = fmt::format("{}/{}", dir.path(), damage_list_name);
  // Even an empty list stays, because it overrides the directory's manifest.
  const auto done = write_file_atomically(dir.world(), path, as_bytes(damage_list_text(list)));
  if (!done) (void)dir.fail(done.error(), damage_list_name);
}

}  // namespace squall::log
