#include "sim/targets/sim/replica_files.h"

#include <fmt/format.h>

#include <array>
#include <map>

#include "core/log/files.h"
#include "core/protocol/record_batch.h"
#include "sim/model/content/stored_batch_walk.h"
#include "sim/world/trace.h"

namespace squall::scenarios {

std::vector<StoredBatch> stored_batches(sim::Node& node, const std::string& path) {
  std::vector<StoredBatch> batches;
  sim::Disk& disk = node.disk(path);
  const sim::InodeRef directory = disk.names().find(path);
  if (directory == nullptr) return batches;
  // Named after their base offsets with leading zeros, so in the order of offsets.
  for (const auto& [name, inode] : directory->directory->entries) {
    if (!name.text().ends_with(".log")) continue;
    walk_stored_batches(inode->image, [&batches](const protocol::RecordBatchView& batch, bool is_intact) {
      batches.push_back(
          {batch.base_offset(), batch.next_offset(), is_intact ? intact_batch_digest(batch) : sim::digest_of(batch.bytes())});
      return true;
    });
  }
  return batches;
}

std::optional<Offset> first_unsynced_offset(sim::Node& node, const std::string& path) {
  const sim::InodeRef directory = node.disk(path).names().find(path);
  if (directory == nullptr) return std::nullopt;
  for (const auto& [name, inode] : directory->directory->entries) {
    if (!name.text().ends_with(".log") || inode->image.durable_size() >= inode->image.size()) continue;
    std::optional<Offset> found;
    std::uint64_t durable_left = inode->image.durable_size();
    walk_stored_batches(inode->image, [&](const protocol::RecordBatchView& batch, bool /*is_intact*/) {
      if (batch.size_bytes() > durable_left) found = batch.base_offset();
      durable_left -= found ? 0 : batch.size_bytes();
      return !found;
    });
    if (found) return found;
  }
  return std::nullopt;
}

std::vector<LoggedBatch> logged_batches(sim::Node& node, const std::string& path, PreloadDetail detail) {
  std::vector<LoggedBatch> batches;
  const sim::InodeRef directory = node.disk(path).names().find(path);
  if (directory == nullptr) return batches;
  const auto& entries = directory->directory->entries;
  for (const auto& [name, inode] : entries) {
    const bool is_replaced = node.disk(path).names().find(fmt::format("{}/{}.swap", path, name.text())) != nullptr;
    if (!name.text().ends_with(".log.swap") && (!name.text().ends_with(".log") || is_replaced)) continue;
    const auto copy = std::bind_front(&sim::FileImage::copy, &inode->image);
    for (LoggedBatch& batch : parse_logged_segment(inode->image.size(), copy, detail)) {
      if (batches.empty() || batch.base >= batches.back().end) batches.push_back(std::move(batch));
    }
  }
  return batches;
}

ByteBuffer read_log_files(sim::Node& node, const std::string& path, LogCursor& cursor, Offset until) {
  ByteBuffer bytes;
  const sim::InodeRef directory = node.disk(path).names().find(path);
  if (directory == nullptr) return bytes;
  // A swap file comes after the segment of its name, and replaces it and possibly later ones.
  std::map<Offset, std::pair<const sim::FileImage*, bool>> segments;
  for (const auto& [name, inode] : directory->directory->entries) {
    const std::string_view text = name.text();
    if (!text.ends_with(".log") && !text.ends_with(".log.swap")) continue;
    const auto parsed = log::parse_segment_file_name(text.substr(0, text.find(".swap")));
    if (parsed) segments[parsed->base] = {&inode->image, text.ends_with(".swap")};
  }
  std::array<std::uint8_t, protocol::batch_header_bytes> head{};
  const protocol::RecordBatchView header{head};
  for (auto segment = segments.begin(); segment != segments.end(); ++segment) {
    const auto [file, is_swap] = segment->second;
    if (const auto next = std::next(segment); !is_swap && next != segments.end() && next->first <= cursor.next) continue;
    const auto has_batch_at = [&, stored = file](std::uint64_t at) {
      stored->read(head, at);
      return header.magic() == protocol::current_magic && at + header.size_bytes() <= stored->size();
    };
    const bool continues =
        segment->first == cursor.segment && has_batch_at(cursor.position) && header.base_offset() == cursor.next;
    for (std::uint64_t at = continues ? cursor.position : 0; has_batch_at(at); at += header.size_bytes()) {
      if (header.size_bytes() < head.size() || header.next_offset() > until) return bytes;
      if (header.next_offset() <= cursor.next) continue;
      bytes.resize(bytes.size() + header.size_bytes());
      file->read(MutableBytes{bytes}.last(header.size_bytes()), at);
      cursor = {.next = header.next_offset(), .segment = segment->first, .position = at + header.size_bytes()};
    }
  }
  return bytes;
}

}  // namespace squall::scenarios
