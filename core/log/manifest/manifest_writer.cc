#include "core/log/manifest/manifest_writer.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "core/base/assert.h"
#include "core/log/files.h"
#include "core/log/manifest/manifest.h"
#include "core/log/partition/log_state.h"

namespace squall::log {
namespace {

Offset claimed_end_of(const LogManifest& manifest) {
  const auto epochs = manifest.epochs.entries();
  return std::max(
      {manifest.local_start, manifest.tail, manifest.flushed, epochs.empty() ? Offset{0} : epochs.back().start + 1});
}

}  // namespace

void ManifestWriter::resume(const LogManifest& stored) {
  generation_ = stored.generation;
  claimed_end_ = claimed_end_of(stored);
  last_epoch_ = stored.epochs.latest();
  cleaned_ = stored.cleaned;
}

void ManifestWriter::skip_generations(std::int64_t generation) {
  if (generation <= generation_) return;
  generation_ = generation;
  mark_contradicted();
}

void ManifestWriter::begin_swap(const SegmentRecord& output) {
  swap_ = std::make_unique<SegmentRecord>(output);
  note_compacted(output.end);
}

Offset ManifestWriter::compacted_end() const {
  return std::max(cleaned_, log_.dir->cleaned_end(log_.partition)).value_or(Offset{0});
}

bool ManifestWriter::is_contradicted() const { return contradictions_ > 0 || log_.log_end < claimed_end_; }

LogManifest ManifestWriter::describe() {
  LogManifest manifest{.generation = generation_ + 1, .topic_id = log_.topic_id};
  cleaned_ = std::max(cleaned_, log_.dir->cleaned_end(log_.partition));
  // A crash during a truncation can keep the segments above the new log end, with the gaps that compaction left.
  if (!log_.truncating || emptied_at_) cleaned_ = std::min(cleaned_, std::optional{log_.log_end});
  manifest.cleaned = cleaned_;
  if (emptied_at_) {
    manifest.is_emptied = true;
    manifest.start = manifest.local_start = manifest.tail = *emptied_at_;
    return manifest;
  }
  manifest.start = std::min(log_.first_offset(), log_.log_start);
  manifest.local_start = log_.log_start;
  manifest.flushed = log_.recovery_point;
  manifest.epochs = log_.epochs;
  (void)manifest.epochs.truncate_from_start(manifest.start);
  (void)manifest.epochs.truncate_from_end(log_.log_end);
  std::size_t tail = 0;
  for (; tail + 1 < log_.segments.size(); ++tail) {
    Segment& segment = *log_.segments[tail];
    const Offset end = log_.segments[tail + 1]->base_offset();
    if (end <= log_.log_start) continue;
    if (end > log_.recovery_point || (segment.has_unsynced_indexes() && !segment.integrity.is_recorded)) break;
    segment.integrity.is_recorded = true;
    manifest.segments.push_back(segment.record(end));
  }
  manifest.tail = log_.segments[tail]->base_offset();
  if (swap_ != nullptr) manifest.swap = *swap_;
  if (log_.closed && log_.active().sealed() && tail + 1 == log_.segments.size())
    manifest.active = log_.active().record(log_.log_end);
  SQUALL_ASSERT(manifest.flushed <= log_.log_end, "the manifest claims only records that the log has");
  return manifest;
}

// The copy is not synced: the first file is durable by then, and a start replaces a torn or old copy.
runtime::Result<void> ManifestWriter::write(const LogManifest& manifest) {
  SQUALL_ASSERT(turn_.locked(), "manifest writes do not overlap");
  const std::string dir = log_.path;
  const std::string text = to_text(manifest);
  const auto copy = log_.world.open(dir + "/" + std::string{log_manifest_copy_name}, runtime::OpenMode::create);
  if (!copy) return std::unexpected(copy.error());
  auto done = log_.world.sync_dir(dir);  // the files that it lists
  if (done) done = write_file_atomically(log_.world, dir + "/" + std::string{log_manifest_name}, as_bytes(text));
  if (!done) return done;
  if (!runtime::pwrite_all(**copy, as_bytes(text), 0) || !(*copy)->truncate(text.size())) is_incomplete_ = true;
  return {};
}

std::expected<void, LogError> ManifestWriter::store(Shortage shortage) {
  const std::lock_guard turn{turn_};
  is_catching_up_ = false;
  if (!log_.dir->online() || log_.quarantined) return std::unexpected(LogError::storage_error);
  if (log_.lacks_files || log_.removed) return {};
  const Shortage required = shortage == Shortage::fails ? shortage : Shortage::returns_error;
  // Until the damage is stored, the old manifest is its evidence.
  if (log_.dir->damage_of(log_.partition)) {
    if (auto stored = log_.dir->store_damage(required); !stored) return stored;
  }
  // If recovery has emptied the log, only the old manifest overrides the recovery point of the removed records.
  if (auto written = log_.dir->forget_departed(log_.partition, required); !written) return written;
  const int contradictions = contradictions_;
  const LogManifest manifest = describe();
  claimed_end_ = std::max(claimed_end_, claimed_end_of(manifest));
  is_incomplete_ = false;
  if (const auto written = write(manifest); !written) {
    is_incomplete_ = true;
    const bool is_shortage =
        written.error() == runtime::IoError::no_space || written.error() == runtime::IoError::too_many_open;
    if (!is_shortage || shortage == Shortage::fails) return log_.failed(written.error(), log_manifest_name);
    (void)remove_if_exists(log_.world, log_.path + "/" + std::string{log_manifest_name} + std::string{temporary_suffix});
    return std::unexpected(LogError::no_space);
  }
  generation_ = manifest.generation;
  log_.dir->note_new_generation();
  claimed_end_ = claimed_end_of(manifest);
  last_epoch_ = manifest.epochs.latest();
  SQUALL_ASSERT(contradictions_ >= contradictions, "each contradiction is resolved once");
  contradictions_ -= contradictions;
  return {};
}

std::expected<void, LogError> ManifestWriter::store_if_contradicted(Shortage shortage) {
  return is_contradicted() ? store(shortage) : std::expected<void, LogError>{};
}

bool ManifestWriter::is_behind() const {
  if (log_.lacks_files || !log_.usable() || log_.moves_in_progress > 0) return false;
  const bool lacks_epoch = log_.log_end > log_.first_offset() && log_.epochs.at(log_.log_end - 1) > last_epoch_;
  return is_incomplete_ || lacks_epoch || is_contradicted() || log_.dir->cleaned_end(log_.partition) > cleaned_;
}

void ManifestWriter::catch_up() {
  // One waiting call covers all changes until its turn.
  if (is_catching_up_ || !is_behind()) return;
  const auto inside = log_.background.enter();
  if (!inside) return;
  is_catching_up_ = true;
  (void)store(Shortage::returns_error);
}

}  // namespace squall::log
