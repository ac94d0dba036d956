#include "sim/features/servers/segment_files.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/config/config.h"
#include "core/log/files.h"
#include "core/protocol/record_batch.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {

std::expected<SegmentFiles, std::string> SegmentFiles::read(const Cluster& cluster, const ServerNode& server,
                                                            const std::string& name) {
  std::set<std::string> log_dirs{server.config->log_dirs.begin(), server.config->log_dirs.end()};
  log_dirs.insert(server.config->metadata_log_dir);
  SegmentFiles files;
  files.programs_ = cluster.target.server_programs();
  files.server_ = server.node;
  for (const std::string& log_dir : log_dirs) {
    const std::string directory = fmt::format("{}/{}/", log_dir, name);
    const auto listed = files.programs_->list_files(server.node, directory);
    if (!listed) return std::unexpected("its directory cannot be read");
    if (!listed->empty() && !files.paths_.empty()) return std::unexpected("it is in several log directories");
    for (const std::string& file : *listed) {
      const auto segment = log::parse_segment_file_name(file);
      if (segment && segment->suffix == log::log_suffix) files.paths_.try_emplace(segment->base, directory + file);
      if (segment && segment->suffix == ".log.swap") files.paths_[segment->base] = directory + file;
    }
  }
  if (const auto done = files.read_batches(); !done) return std::unexpected(done.error());
  return files;
}

// A cleaner's swap file replaces the segment of its name, and the later ones that it overlaps.
std::expected<void, std::string> SegmentFiles::read_batches() {
  Offset swapped_until{0};
  for (const auto& [base, path] : paths_) {
    const auto bytes = programs_->read_file(server_, path);
    if (!bytes) return std::unexpected(fmt::format("its segment at offset {} cannot be read", base));
    protocol::BatchCursor cursor{as_bytes(*bytes)};
    for (protocol::RecordBatchView batch; cursor.next(batch);) {
      if (batch.base_offset() < swapped_until) continue;
      batches_.push_back({batch.base_offset(), batch.next_offset(), XXH3_64bits(batch.bytes().data(), batch.bytes().size())});
      if (path.ends_with(log::swap_suffix)) swapped_until = batch.next_offset();
    }
  }
  return {};
}

Offset SegmentFiles::end() const {
  return std::max(batches_.empty() ? Offset{0} : batches_.back().end, paths_.empty() ? Offset{0} : paths_.rbegin()->first);
}

std::vector<LoggedBatch> SegmentFiles::batches_with_records() const {
  std::vector<LoggedBatch> all;
  for (const auto& [base, path] : paths_) {
    const std::string bytes = programs_->read_file(server_, path).value_or("");
    for (LoggedBatch& batch : parse_logged_batches(as_bytes(bytes))) {
      if (all.empty() || batch.base >= all.back().end) all.push_back(std::move(batch));
    }
  }
  return all;
}

Offset start_after_gaps(const std::vector<StoredBatch>& batches, Offset start, Offset limit) {
  Offset end = start;
  for (const StoredBatch& batch : batches) {
    if (batch.base > limit) break;
    if (std::exchange(end, batch.end) < batch.base) start = batch.base;
  }
  return start;
}

const ServerNode* find_server_node(const Cluster& cluster, NodeId id) {
  const auto found = std::ranges::find(cluster.servers, id, [](const ServerNode& one) { return one.plan->id; });
  return found == cluster.servers.end() ? nullptr : &*found;
}

}  // namespace squall::scenarios
