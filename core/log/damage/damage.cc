#include "core/log/damage/damage.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/log/damage/damage_remedy.h"
#include "core/log/damage/examine.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/files.h"
#include "core/log/manager/replaced_logs.h"
#include "core/log/partition/log_state.h"
#include "core/log/recovery/recovery.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

// By DamageKind. The names are stored.
constexpr std::array<std::string_view, 7> damage_kind_names{
    "directory-missing", "end-missing", "start-missing", "corrupt-batch", "segment-missing", "unreadable", "outdated"};
constexpr std::array<std::string_view, 3> retired_kinds{"delete", "stray", "future"};

// Unlike CheckpointReader::header, it accepts a count with no lines after it.
std::optional<std::size_t> damage_count(CheckpointReader& reader) {
  const auto version = reader.line(1);
  const auto count = reader.line(1);
  return version && count && version->front() == "0" ? parse_number<std::size_t>(count->front()) : std::nullopt;
}

}  // namespace

std::string_view to_string(DamageKind kind) { return damage_kind_names.at(static_cast<std::size_t>(kind)); }

std::optional<DamageKind> parse_damage_kind(std::string_view text) {
  const auto* const name = std::ranges::find(damage_kind_names, text);
  if (name == damage_kind_names.end()) return std::nullopt;
  return static_cast<DamageKind>(name - damage_kind_names.begin());
}

Damage merge_damage(const Damage& known, const Damage& found) {
  // Readers and the repair distrust the transaction indexes after a missing segment.
  const bool adds_gap = found.kind == DamageKind::segment_missing &&
                        (known.kind == DamageKind::corrupt_batch || known.kind == DamageKind::start_missing);
  const bool is_worse = found.kind == DamageKind::outdated || adds_gap || (known.is_at_end() && !found.is_at_end());
  return {.kind = is_worse ? found.kind : known.kind,
          .from = std::min(known.from, found.from),
          .to = std::max(known.to, found.to),
          .last_epoch = std::max(known.last_epoch, found.last_epoch),
          .may_end_later = known.may_end_later || found.may_end_later,
          .is_refill = known.is_refill};
}

bool is_partition_log(const TopicPartition& partition) { return partition.topic != "__cluster_metadata"; }

Offset known_end(Offset recovery_point, std::optional<Offset> high_watermark) {
  return recovery_point > Offset{0} ? recovery_point : std::max(Offset{1}, high_watermark.value_or(Offset{0}));
}

bool has_exact_log_start(const TopicPartition& partition) { return is_partition_log(partition); }

std::string damage_list_text(const DamageList& list) {
  std::string lines;
  std::size_t count = 0;
  for (const auto& [name, damage] : list) {
    if (damage.kind == DamageKind::unreadable && !is_partition_log(name)) continue;  // every start finds it again
    lines += fmt::format("{} {} {} {} {}\n", name.topic, name.partition, damage.from, damage.to, to_string(damage.kind));
    ++count;
  }
  return offset_checkpoint_header(count) + lines;
}

std::optional<DamageList> parse_damage_list(std::string_view text) {
  CheckpointReader reader{text};
  if (!damage_count(reader)) return std::nullopt;
  DamageList list;
  // The count is not compared, so that an operator can delete a line.
  while (!reader.at_end()) {
    const auto fields = reader.line(5);
    if (!fields) return std::nullopt;
    const auto partition = parse_number<std::int32_t>((*fields)[1]);
    const auto from = parse_number<std::int64_t>((*fields)[2]);
    const auto to = parse_number<std::int64_t>((*fields)[3]);
    const auto kind = parse_damage_kind((*fields)[4]);
    if (!partition || !from || !to || !kind) return std::nullopt;
    if (*partition < 0 || *from < 0 || *to < *from) return std::nullopt;
    list[{std::string{(*fields)[0]}, PartitionIndex{*partition}}] = {.kind = *kind, .from = Offset{*from}, .to = Offset{*to}};
  }
  return list;
}

bool lacks_damage_lines(std::string_view text) {
  CheckpointReader reader{text};
  return damage_count(reader) > parse_damage_list(text).value_or(DamageList{}).size();
}

RetiredLogs::RetiredLogs(std::span<const runtime::DirectoryEntry> entries) {
  constexpr std::size_t id_digits = 32;
  for (const runtime::DirectoryEntry& entry : entries) {
    const std::size_t dash = entry.name.rfind('-');
    if (!entry.is_directory || dash == std::string::npos || dash < id_digits) continue;
    if (std::ranges::find(retired_kinds, std::string_view{entry.name}.substr(dash + 1)) == retired_kinds.end()) continue;
    const bool was_misplaced =
        entry.name.ends_with("-stray") && entry.name.find_first_not_of('0', dash - id_digits) >= dash - (id_digits / 2);
    if (was_misplaced) continue;
    names_.insert(std::string{entry.name}.replace(dash - id_digits, id_digits, id_digits, '0'));
  }
}

bool RetiredLogs::contains(const TopicPartition& partition) const {
  return std::ranges::any_of(
      retired_kinds, [&](std::string_view kind) { return names_.contains(retired_directory_name(partition, Uuid{}, kind)); });
}

std::optional<Damage> damage_of(const Log& log) { return log.dir().damage_of(log.partition()); }

void list_damage(Log& log, const Damage& damage) {
  LogDir& dir = *log.state().dir;
  dir.add_damage(log.partition(), damage);
  distrust_segments(log.state(), damage);
  dir.report_damage(log.partition(), listed_damage_remedy);
  if (!damage.is_refill) (void)dir.store_damage(Shortage::keeps_old);
}

void report_damage(const Log& log, std::string_view remedy) { log.state().dir->report_damage(log.partition(), remedy); }

void forget_damage(Log& log) {
  LogDir& dir = *log.state().dir;
  dir.set_damage(log.partition(), std::nullopt);
  for (const auto& segment : log.state().segments) {
    if (segment->is_damaged()) segment->integrity.trust = SegmentTrust::unverified;
  }
  (void)dir.store_damage(Shortage::keeps_old);
}

void report_repaired(const Log& log, const Damage& damage) {
  const Offset end = log.log_end_offset();
  const auto event = damage.is_refill ? runtime::EventName::log_refilled : runtime::EventName::log_repaired;
  log.state().world.emit(event, {{"partition", log.state().name()},
                                 {"end", end.value()},
                                 {"from", std::min(damage.from, end).value()},
                                 {"to", std::min(damage.to, end).value()}});
  request_repair(log);
}

void report_unflushed_loss(Log& self, bool leads) {
  if (self.idle() != nullptr) return;
  LogState& log = self.state();
  if (std::exchange(log.unflushed_end, no_offset) <= log.log_end || !leads) return;
  log.world.metrics().counter("squall_broker_possible_losses_total").add();
  log.world.emit(runtime::EventName::records_lost, {{"partition", log.name()},
                                                    {"from", log.log_end.value()},
                                                    {"to", -1},
                                                    {"reason", "not-flushed"},
                                                    {"remedy",
                                                     "the log lost its unflushed end in a crash, and this replica leads "
                                                     "without it; if those records were acknowledged, produce them again"}});
}

void request_repair(const Log& log) {
  if (const LogDir& dir = *log.state().dir; dir.on_damage) dir.on_damage();
}

}  // namespace squall::log
