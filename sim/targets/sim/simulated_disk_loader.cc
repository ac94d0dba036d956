#include "sim/targets/sim/simulated_disk_loader.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "sim/world/node.h"

namespace squall::scenarios {
namespace {

void install_file(sim::Disk& disk, const std::string& directory, const PreloadedLog::File& file) {
  const auto inode = disk.names().create_file(fmt::format("{}/{}", directory, file.name));
  SQUALL_ASSERT(inode.has_value(), "the directory of a preloaded file exists");
  // All of a tiered topic is installed locally and then uploaded, although it never was on the disk at one time.
  (*inode)->image.install(file.bytes, file.is_remote ? sim::FileImage::Space::free : sim::FileImage::Space::counted);
  (*inode)->modified_at = wall_time_ms(file.modified_ms);
}

void install_text(sim::Disk& disk, const std::string& directory, std::string_view name, std::string_view text) {
  install_file(disk, directory, {.name = std::string{name}, .bytes = sim::Extents{ByteBuffer{text.begin(), text.end()}}});
}

// Keeps the entries of other partitions.
void install_checkpoint(sim::Disk& disk, const std::string& directory, std::string_view name, log::OffsetCheckpoint offsets) {
  if (offsets.empty()) return;
  const auto stored = disk.peek(fmt::format("{}/{}", directory, name));
  if (stored) offsets.merge(log::parse_offset_checkpoint(as_text(*stored)).value_or(log::OffsetCheckpoint{}));
  install_text(disk, directory, name, log::to_text(offsets));
}

// Call in the order of the segments. A swap file may overlap the segments that it replaces.
void add_intact_ranges(const std::shared_ptr<const PreloadedBatches>& original, const sim::FileImage& segment, Offset base,
                       Offset from, std::vector<PreloadedRange>& ranges) {
  const PreloadedRecords& records = original->records();
  const std::uint64_t batch_bytes = original->position_of(1);
  const std::int64_t first = base.value() / records.batch_records;
  const std::int64_t end = std::min(records.batches, first + static_cast<std::int64_t>(segment.size() / batch_bytes));
  std::int64_t batch = std::max(first, from.value() / records.batch_records);
  if (batch >= end) return;
  const sim::Extents stored = segment.slice(0, original->position_of(end - first));
  for (; batch < end; ++batch) {
    const std::uint64_t at = original->position_of(batch - first);
    const PreloadedBatches::Header header = original->header_of(batch);
    if (!std::ranges::equal(header, stored.copy(at, header.size()))) continue;
    const sim::Extents expected{{original, original->position_of(batch)}, stored.size() - at};
    const auto equal = static_cast<std::int64_t>(stored.slice(at, expected.size()).common_prefix(expected) / batch_bytes);
    if (equal == 0) continue;
    if (ranges.empty() || ranges.back().end < batch * records.batch_records)
      ranges.push_back({.from = batch * records.batch_records});
    batch += equal;
    ranges.back().end = std::max(ranges.back().end, batch * records.batch_records);
  }
}

}  // namespace

PreloadLayout SimulatedDiskLoader::prepare(std::uint32_t topic, const log::LogConfig& config, std::int64_t fetch_bytes) {
  const std::int64_t now_ms = to_ms(simulation_.options().wall_start);
  const PreloadedLog& made = logs_[topic] = make_preloaded_log(plan_, topic, config, fetch_bytes, now_ms);
  catalog_.add_preload(made.batches);
  simulation_.generate_content(catalog_, 0);
  return {made.batches->records(), made.local_start};
}

void SimulatedDiskLoader::install(std::uint32_t topic, const Uuid& topic_id, NodeIndex node, const std::string& path) {
  const PreloadedLog& made = logs_.at(topic);
  sim::Disk& disk = simulation_.node(node).disk(path);
  disk.names().make_durable_path(path);
  for (const PreloadedLog::File& file : made.files) install_file(disk, path, file);
  install_text(disk, path, log::epoch_checkpoint_name, "0\n1\n0 0\n");
  install_text(disk, path, log::partition_metadata_name, log::partition_metadata_text(topic_id.to_string()));
  disk.names().commit(disk.names().mark());
  const auto partition = log::parse_directory_name(std::string_view{path}.substr(path.rfind('/') + 1));
  SQUALL_ASSERT(partition.has_value(), "a log's directory is named after its partition");
  recovery_points_[{node, log::parent_of(path)}][*partition] = Offset{made.batches->records().end()};
  if (made.cleaned_end > Offset{0}) cleaned_ends_[{node, log::parent_of(path)}][*partition] = made.cleaned_end;
}

std::uint64_t SimulatedDiskLoader::finish(NodeIndex node, const std::string& directory) {
  sim::Disk& disk = simulation_.node(node).disk(directory);
  install_checkpoint(disk, directory, log::recovery_point_checkpoint_name, recovery_points_[{node, directory}]);
  install_checkpoint(disk, directory, log::cleaner_checkpoint_name, cleaned_ends_[{node, directory}]);
  disk.names().commit(disk.names().mark());
  disk.name_removed();  // makes the disk count its files again
  return disk.used_bytes() - std::min(disk.used_bytes(), disk.capacity_bytes());
}

PreloadedRecords SimulatedDiskLoader::records_of(std::string_view topic) const {
  for (const auto& [index, made] : logs_) {
    if (plan_.topics[index].name == topic) return made.batches->records();
  }
  return {};
}

std::vector<PreloadedRange> SimulatedDiskLoader::intact_ranges(std::uint32_t topic, NodeIndex node, const std::string& path,
                                                               Offset from) {
  std::vector<PreloadedRange> ranges;
  const sim::InodeRef directory = simulation_.node(node).disk(path).names().find(path);
  if (directory == nullptr) return ranges;
  for (const auto& [name, inode] : directory->directory->entries) {
    const std::string_view text = name.text();
    if (!text.ends_with(".log") && !text.ends_with(".log.swap")) continue;
    const auto parsed = log::parse_segment_file_name(text.substr(0, text.find(".swap")));
    if (parsed) add_intact_ranges(logs_.at(topic).batches, inode->image, parsed->base, from, ranges);
  }
  return ranges;
}

}  // namespace squall::scenarios
