#include "harness/targets/sim/replica_files.h"

#include <fmt/format.h>

#include "protocol/record_batch.h"
#include "sim/trace.h"

namespace squall::scenarios {

std::vector<StoredBatch> stored_batches(sim::Node& node, const std::string& path) {
  std::vector<StoredBatch> batches;
  sim::Disk& disk = node.disk(path);
  const sim::InodeRef directory = disk.names().find(path);
  if (directory == nullptr) return batches;
  // Named after their base offsets with leading zeros, so in the order of offsets.
  for (const auto& [name, inode] : directory->directory->entries) {
    if (!name.text().ends_with(".log")) continue;
    const auto bytes = disk.peek(fmt::format("{}/{}", path, name.text()));
    if (!bytes) continue;
    protocol::BatchCursor cursor{ByteView{*bytes}};
    for (protocol::RecordBatchView batch; cursor.next(batch);) {
      batches.push_back({batch.base_offset(), batch.next_offset(), sim::digest_of(batch.bytes())});
    }
  }
  return batches;
}

std::vector<LoggedBatch> logged_batches(sim::Node& node, const std::string& path) {
  std::vector<LoggedBatch> batches;
  const sim::InodeRef directory = node.disk(path).names().find(path);
  if (directory == nullptr) return batches;
  const auto& entries = directory->directory->entries;
  for (const auto& [name, inode] : entries) {
    const bool is_replaced = node.disk(path).names().find(fmt::format("{}/{}.swap", path, name.text())) != nullptr;
    if (!name.text().ends_with(".log.swap") && (!name.text().ends_with(".log") || is_replaced)) continue;
    for (LoggedBatch& batch : parse_logged_batches(inode->image.copy(0, inode->image.size()))) {
      if (batches.empty() || batch.base >= batches.back().end) batches.push_back(std::move(batch));
    }
  }
  return batches;
}

}  // namespace squall::scenarios
