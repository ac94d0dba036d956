#include "sim/model/logs/stored_log.h"

#include <array>

#include "core/log/files.h"
#include "core/log/producers/producer_reset.h"
#include "core/protocol/record_batch.h"

namespace squall::scenarios {

bool is_durable_file(sim::Disk& disk, const std::string& path) {
  const sim::InodeRef file = disk.names().find(path);
  return file != nullptr && file->image.is_synced() && file->image.durable_size() == file->image.size() &&
         disk.names().is_durable(path);
}

std::optional<std::string> durable_content(sim::Disk& disk, const std::string& path) {
  if (!is_durable_file(disk, path)) return std::nullopt;
  return std::string{as_text(*disk.peek(path))};
}

std::vector<std::string> entries_of(sim::Disk& disk, const std::string& path) {
  std::vector<std::string> names;
  const sim::InodeRef directory = disk.names().find(path);
  if (directory == nullptr) return names;
  for (const auto& [name, inode] : directory->directory->entries) names.emplace_back(name.text());
  return names;
}

// From the commit of a swap until its end, the cleaned records are in the swap file, and the old files may be gone.
std::string StoredLog::path_of(Offset base) const {
  std::string path = path_ + "/" + log::segment_file_name(base, ".log");
  if (has_gaps_ && disk_->names().find(path + std::string{log::swap_suffix}) != nullptr) path += log::swap_suffix;
  return path;
}

bool StoredLog::is_segment(std::string_view suffix) const { return suffix == ".log" || (has_gaps_ && suffix == ".log.swap"); }

LogShape StoredLog::load(Offset start, Offset end) {
  std::optional<Offset> first;
  for (const std::string& entry : entries_of(*disk_, path_)) {
    const auto name = log::parse_segment_file_name(entry);
    if (name && is_segment(name->suffix) && (!first || name->base <= start)) first = name->base;
  }
  first_ = first.value_or(Offset{0});
  segments_.clear();
  batches_.clear();
  control_batches_.clear();
  durable_ = 0;
  LogShape shape{.start = std::max(start, first_), .end = first_};
  for (const BatchHeader& batch : extend(end)) shape.append(batch);
  if (has_gaps_ && !segments_.empty()) shape.skip_to(std::min(end, segments_.back().base));
  appended_ = {};
  start_at(start);
  return shape;
}

// Where batch number `batch` begins, if it is in `segment`.
std::uint32_t StoredLog::position_of(std::size_t batch, std::size_t segment) const {
  return batch > 0 && batches_[batch - 1].segment == segment ? batches_[batch - 1].end_position : 0;
}

bool StoredLog::read_next_batch(Offset until) {
  const sim::InodeRef file = segments_.empty() ? nullptr : file_of(segments_.back());
  if (file == nullptr) return false;
  const std::size_t segment = segments_.size() - 1;
  const std::uint64_t position = position_of(batches_.size(), segment);
  std::array<std::uint8_t, protocol::batch_header_bytes> bytes{};
  if (position + bytes.size() > file->image.size()) return false;
  file->image.read(bytes, position);
  const protocol::RecordBatchView header{bytes};
  const std::uint64_t next = position + header.size_bytes();
  const bool follows =
      header.base_offset() == end() || (has_gaps_ && header.base_offset() > end() && header.base_offset() < until);
  if (!follows || header.magic() != protocol::current_magic || next > file->image.size()) return false;
  // A repair has replaced the active segment. The old file, which a reader may keep open, lacks this batch.
  if (file != segments_.back().file.lock()) segments_.back() = {.base = segments_.back().base, .file = file};
  if (header.is_control()) control_batches_.push_back(header.base_offset());
  batches_.push_back(
      {header.base_offset(), header.next_offset(), static_cast<std::uint32_t>(segment), static_cast<std::uint32_t>(next)});
  appended_.push_back(
      {header.base_offset(), header.next_offset(), header.partition_leader_epoch(), header.crc(), header.is_transactional()});
  return true;
}

// Returns the base offset of the first unread segment. In a log with gaps, it can be above `end()`.
std::optional<Offset> StoredLog::next_segment_base() const {
  if ((segments_.empty() || end() > segments_.back().base) && disk_->names().find(path_of(end())) != nullptr) return end();
  for (const std::string& entry : entries_of(*disk_, path_)) {
    const auto name = log::parse_segment_file_name(entry);
    if (!name || !is_segment(name->suffix) || name->base < end()) continue;
    if (segments_.empty() || name->base > segments_.back().base) return name->base;
  }
  return std::nullopt;
}

std::span<const BatchHeader> StoredLog::extend(Offset until) {
  appended_.clear();
  while (end() < until) {
    if (read_next_batch(until)) continue;
    const Offset base = has_gaps_ ? next_segment_base().value_or(end()) : end();
    const std::string path = path_of(base);
    const sim::InodeRef next = base > until ? nullptr : disk_->names().find(path);
    if (has_gaps_ && !segments_.empty() && base <= segments_.back().base) break;
    if (next == nullptr || (!segments_.empty() && file_of(segments_.back()) == next)) break;
    // A power cut that undoes a step of a swap leaves the records under their previous name.
    segments_.push_back({.base = base, .file = next, .has_durable_name = path.ends_with(log::swap_suffix)});
  }
  return appended_;
}

std::uint64_t StoredLog::durable_bytes(Segment& segment) const {
  const sim::InodeRef file = file_of(segment);
  if (file == nullptr) return UINT64_MAX;
  const std::uint64_t durable = file->image.durable_size();
  // The cleaner may have replaced the segment or its copy, so the known positions do not apply to this file.
  const bool is_replaced = has_gaps_ && &segment != &segments_.back() && file != segment.file.lock();
  if (is_replaced && file->image.is_synced() && durable == file->image.size()) return UINT64_MAX;
  if (segment.has_durable_name && durable == file->image.size()) return durable;
  const std::string path = path_of(segment.base);
  if (disk_->names().find(path) != file) return UINT64_MAX;  // retention has deleted it
  segment.has_durable_name = segment.has_durable_name || disk_->names().is_durable(path);
  return segment.has_durable_name ? durable : 0;
}

void StoredLog::start_at(Offset start) {
  while (durable_ < batches_.size() && batches_[durable_].end <= start) ++durable_;
}

bool StoredLog::has_batch_at(Offset offset) const {
  const auto batch = std::ranges::upper_bound(batches_, offset, {}, &Batch::end);
  return batch != batches_.end() && batch->base <= offset;
}

bool StoredLog::lacks_original_at(Offset offset) const {
  if (!has_batch_at(offset)) return true;
  const ByteBuffer bytes = batch_at(offset);
  protocol::RecordBatchView batch;
  return protocol::BatchCursor{bytes}.next(batch) && batch.record_count() == 0 && !batch.has_producer_id();
}

Offset StoredLog::stored_below(Offset offset) const {
  if (!has_gaps_ || has_batch_at(offset - 1)) return offset;
  const auto next = std::ranges::upper_bound(batches_, offset, {}, &Batch::end);
  return next == batches_.begin() ? std::min(first_, offset) : std::prev(next)->end;
}

bool StoredLog::is_durable(Offset until) {
  until = stored_below(until);
  while (durable_end() < until && durable_ < batches_.size()) {
    const std::uint32_t segment = batches_[durable_].segment;
    const std::uint64_t bytes = durable_bytes(segments_[segment]);
    for (; durable_ < batches_.size() && batches_[durable_].segment == segment; ++durable_) {
      if (batches_[durable_].end_position > bytes) return durable_end() >= until;
    }
  }
  return durable_end() >= until;
}

bool StoredLog::are_removals_durable() const {
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    if (i + 1 < batches_.size() && batches_[i + 1].segment == batches_[i].segment) continue;
    const std::string path = path_of(segments_[batches_[i].segment].base);
    const sim::InodeRef file = disk_->names().find(path);
    const bool is_shorter = file != nullptr && file->image.size() < batches_[i].end_position;
    if (file == nullptr ? !disk_->names().is_durable(path) : is_shorter && !file->image.is_synced()) return false;
  }
  return true;
}

LastBatches StoredLog::last_batches() const {
  LastBatches last;
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    const sim::InodeRef file = file_of(segments_[batches_[i].segment]);
    if (file == nullptr) continue;
    std::array<std::uint8_t, protocol::batch_header_bytes> bytes{};
    file->image.read(bytes, position_of(i, batches_[i].segment));
    const protocol::RecordBatchView header{bytes};
    if (header.is_control() ? !log::is_producer_reset(header) : !header.has_producer_id()) continue;
    last[header.producer_id()] = {header.producer_epoch(), header.last_sequence(), header.last_offset()};
  }
  return last;
}

ByteBuffer StoredLog::batch_at(Offset offset) const {
  const sim::Extents bytes = extents_at(offset);
  return bytes.copy(0, bytes.size());
}

sim::Extents StoredLog::extents_at(Offset offset) const {
  const auto batch = std::ranges::upper_bound(batches_, offset, {}, &Batch::end);
  const sim::InodeRef file = batch == batches_.end() || offset < first_ ? nullptr : file_of(segments_[batch->segment]);
  if (file == nullptr || batch->end_position > file->image.size()) return {};
  const std::uint32_t position = position_of(static_cast<std::size_t>(batch - batches_.begin()), batch->segment);
  return file->image.slice(position, batch->end_position - position);
}

sim::InodeRef StoredLog::file_of(const Segment& segment) const {
  if (!expects_copies_) return segment.file.lock();
  const sim::InodeRef named = disk_->names().find(path_of(segment.base));
  const sim::InodeRef known = segment.file.lock();
  return named != nullptr && (known == nullptr || &segment == &segments_.back()) ? named : known;
}

}  // namespace squall::scenarios
