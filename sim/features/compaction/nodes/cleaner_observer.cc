#include "sim/features/compaction/nodes/cleaner_observer.h"

#include <algorithm>
#include <utility>

#include "core/log/files.h"

namespace squall::scenarios {

CleanerObserver::CleanedLog* CleanerObserver::find(sim::Disk& disk, const std::string& path) {
  const auto found = logs_.find(path);
  if (found == logs_.end()) return nullptr;
  const sim::InodeRef directory = disk.names().find(path);
  if (directory != nullptr && directory->id == found->second.directory) return &found->second;
  logs_.erase(found);
  return nullptr;
}

std::vector<LoggedBatch> CleanerObserver::read(sim::Disk& disk, const std::string& path, CleanedLog& log,
                                               std::string_view swap) {
  std::map<Offset, sim::InodeRef> files;
  for (const auto& [entry, inode] : disk.names().find(path)->directory->entries) {
    const auto name = log::parse_segment_file_name(entry.text());
    // The swap sorts after the segment that it replaces.
    if (name && (name->suffix == log::log_suffix || entry.text() == swap)) files[name->base] = inode;
  }
  std::vector<LoggedBatch> batches;
  auto known = std::exchange(log.segments, {});
  for (const auto& [base, file] : files) {
    ParsedSegment& segment = log.segments[file->id] = std::move(known[file->id]);
    if (segment.size != file->image.size() || segment.rewrites != file->rewrites) {
      const auto copy = std::bind_front(&sim::FileImage::copy, &file->image);
      segment = {file->image.size(), file->rewrites, parse_logged_segment(file->image.size(), copy, PreloadDetail::summary)};
    }
    batches.insert(batches.end(), segment.batches.begin(), segment.batches.end());
    log.active_base = base;
  }
  return batches;
}

void CleanerObserver::compare(const CleanedLog& log, const std::vector<LoggedBatch>& after, const std::string& path,
                              std::string_view actor) {
  Removals& removals = removals_[path];
  if (removals.directory != log.directory) removals = {.directory = log.directory};
  const std::optional<std::string> violation = find_invalid_cleaning(log.before, after, log.limits, removals.batches);
  check_.expect(!violation, "invalid_swap", log_subject(std::string_view{path}.substr(path.rfind('/') + 1)),
                "{} of {} on {} {}", actor, path, node_, violation.value_or(""));
  for (const LoggedBatch& batch : log.before) {
    if (batch.producer == no_producer || batch.end > log.limits.log_end) continue;
    const LoggedBatch* const kept = find_logged_batch(after, batch.base);
    if (kept != nullptr && kept->producer == batch.producer) continue;
    removals.batches[batch.base] = {.base = batch.base,
                                    .end = batch.end,
                                    .leader_epoch = batch.leader_epoch,
                                    .kind = batch.kind,
                                    .producer = batch.producer,
                                    .producer_epoch = batch.producer_epoch};
  }
}

void CleanerObserver::swap_begins(sim::Disk& disk, const std::string& path, const CleaningLimits& limits) {
  const sim::InodeRef directory = disk.names().find(path);
  if (directory == nullptr) return;
  CleanedLog* log = find(disk, path);
  if (log == nullptr) log = &(logs_[path] = {.directory = directory->id});
  log->before = read(disk, path, *log, {});
  log->limits = limits;
  log->limits.active_base = log->active_base;
}

void CleanerObserver::swap_ends(sim::Disk& disk, const std::string& path, std::string_view name) {
  if (CleanedLog* const log = find(disk, path)) compare(*log, read(disk, path, *log, name), path, "the cleaner");
}

void CleanerObserver::truncating(const std::string& path, Offset end) {
  if (const auto removals = removals_.find(path); removals != removals_.end()) {
    std::erase_if(removals->second.batches, [&](const auto& entry) { return entry.first >= end; });
  }
  const auto found = logs_.find(path);
  if (found != logs_.end()) found->second.limits.log_end = std::min(found->second.limits.log_end, end);
}

// Recovery may complete the last swap or undo it. Earlier swaps were durable when it began.
void CleanerObserver::loaded(sim::Disk& disk, const std::string& path, Offset start, Offset end) {
  truncating(path, end);
  CleanedLog* const log = find(disk, path);
  if (log == nullptr) return;
  log->segments.clear();
  log->limits.log_start = std::max(log->limits.log_start, start);
  compare(*log, read(disk, path, *log, {}), path, "the recovery");
  logs_.erase(path);
}

}  // namespace squall::scenarios
