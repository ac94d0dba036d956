// The parts of RemoteCleaner that list the store. A write that has timed out can take effect after its segment was deleted,
// and a crash leaves the parts of a multipart upload. Listings never leave the prefix of one partition of this cluster.
#include <algorithm>
#include <array>
#include <set>

#include "base/reached.h"
#include "broker/tiered/segment_layout.h"
#include "broker/tiered/upload/remote_cleaner.h"
#include "broker/tiered/upload/stored_segment.h"
#include "runtime/deadline.h"

namespace squall::broker {
namespace {

// A request that timed out is assumed to take effect within this time. A deleted topic's prefixes are swept for so long.
constexpr std::chrono::hours late_write_window{24};

// Calls `visit` with the keys of each page that name a segment for which `is_wanted` is true. Other objects are not Squall's.
template <class Wanted, class Visit>
std::expected<void, std::string> for_each_object_page(ObjectStore& store, const std::string& prefix, Wanted is_wanted,
                                                      Visit visit) {
  for (std::string next;;) {
    auto page = store.list(prefix, next);
    if (!page) return std::unexpected(std::move(page.error().message));
    std::vector<std::string> keys;
    for (ObjectInfo& object : page->objects) {
      if (object.key.starts_with(prefix) && is_wanted(std::string_view{object.key}.substr(prefix.size()))) {
        keys.push_back(std::move(object.key));
      }
    }
    if (auto visited = keys.empty() ? std::expected<void, std::string>{} : visit(keys); !visited) return visited;
    if (page->next.empty()) return {};
    next = std::move(page->next);
  }
}

}  // namespace

// The first sweeps are spread over the interval.
bool RemoteCleaner::is_sweep_due(const RemotePartitionId& id) {
  const Instant now = context_.world.now();
  const auto [at, is_new] = sweeps_due_.try_emplace(id);
  if (is_new) at->second = runtime::later(now, sweep_jitter_.between(Duration{}, context_.settings.orphan_interval));
  return at->second <= now;
}

std::expected<RemoteCleaner::StoredCopies, std::string> RemoteCleaner::read_complete_copies(
    const RemotePartitionId& id, const std::vector<std::string>& keys) {
  const std::size_t prefix_size = partition_prefix(context_.cluster_id, id).size();
  StoredCopies copies;
  std::set<Uuid> seen;
  for (const std::string& key : keys) {
    const auto name = parse_object_name(std::string_view{key}.substr(prefix_size));
    if (!name || !seen.insert(name->segment).second) continue;
    if (const RemotePartition* const remote = context_.metadata.find(id);
        remote != nullptr && remote->was_aborted(name->segment))
      continue;
    auto copy = find_stored_segment(context_.store, context_.cluster_id, id, *name);
    if (copy) {
      copies.emplace(name->segment, *std::move(copy));
    } else if (copy.error().kind == StoreErrorKind::corrupt) {
      context_.failures.report("adopt", partition_name(id), copy.error().message);
      copies.emplace(name->segment, std::nullopt);
    } else if (copy.error().kind != StoreErrorKind::not_found) {
      return std::unexpected(std::move(copy.error().message));
    }
  }
  return copies;
}

RemoteCleaner::Step RemoteCleaner::sweep(const RemotePartitionId& id, const Leadership& leader) {
  const std::string prefix = partition_prefix(context_.cluster_id, id);
  const auto is_orphan = [&](std::string_view name) {
    const RemotePartition* const remote = state(id, leader);
    const auto object = parse_object_name(name);
    return remote != nullptr && object && remote->segment(object->segment) == nullptr;
  };
  const auto remove_orphans = [&](std::vector<std::string>& keys) -> Step {
    const auto copies = read_complete_copies(id, keys);
    if (!copies) return std::unexpected(copies.error());
    if (auto current = context_.metadata.catch_up(id); !current) return current;
    // The records may have been lost, also during the listing. A follower may then rely on a copy that this log has locally.
    const RemotePartition* const remote = state(id, leader);
    if (remote == nullptr || lost_offsets(id, leader, Offset{0})) return {};
    const log::Log& log = leader.log();
    const Lineage lineage = lineage_of(log);
    const std::int64_t settled_ms = to_ms(context_.world.wall_now() - late_write_window);
    const auto is_needed = [&](const ObjectName& object) {
      const auto copy = copies->find(object.segment);
      if (copy == copies->end()) return false;
      if (object.leader_epoch > leader.epoch) return true;  // this log's lineage is outdated
      if (!log.config().remote_storage) return false;
      const std::optional<RemoteSegment>& segment = copy->second;
      if (!segment) return object.start_offset >= log.log_start_offset();
      return is_unrecorded_copy_needed(*segment, *remote, log.log_start_offset(), lineage, settled_ms);
    };
    std::erase_if(keys, [&](std::string_view key) {
      const std::string_view name = key.substr(prefix.size());
      const auto object = parse_object_name(name);
      return !object || !is_orphan(name) || is_needed(*object);
    });
    if (!keys.empty()) reached<"tiered: the sweep finds an orphan">();
    deleted_orphans_.add(keys.size());
    return remove_objects(id, keys, "orphan");
  };
  if (auto swept = for_each_object_page(context_.store, prefix, is_orphan, remove_orphans); !swept) return swept;
  // A slow upload may be older than the interval. The parts of a running one stay, and so do all others until a later sweep.
  const WallTime started_before =
      context_.world.wall_now() - std::chrono::duration_cast<std::chrono::milliseconds>(context_.settings.orphan_interval);
  if (!context_.uploads.contains(id)) {
    if (!confirm(leader)) return {};
    const auto aborted = context_.store.abort_uploads(prefix, started_before);
    if (!aborted) return std::unexpected(aborted.error().message);
  }
  sweeps_due_[id] = runtime::deadline_in(context_.world, context_.settings.orphan_interval);
  return {};
}

bool RemoteCleaner::needs_removal(const RemotePartitionId& id, const RemotePartition& remote) const {
  const MetadataImage& image = *context_.control.image();
  if (image.find(id.topic_id) != nullptr || image.end_offset < remote.metadata_offset()) return false;
  const auto deleted_ms = remote.deleted_at_ms();
  return !deleted_ms ||
         *deleted_ms > to_ms(context_.world.wall_now()) - to_ms(late_write_window + context_.settings.orphan_interval);
}

RemoteCleaner::Step RemoteCleaner::remove_partition(const RemotePartitionId& id) {
  const auto record = [&](RemotePartitionDeletion state) {
    return context_.metadata.publish(id, std::array<RemoteChange, 1>{state});
  };
  const RemotePartition& remote = *context_.metadata.find(id);
  const bool was_removed = remote.deleted_at_ms().has_value();
  if (was_removed && !is_sweep_due(id)) return {};
  if (auto started = remote.is_deleting() ? Step{} : record(RemotePartitionDeletion::started); !started) return started;
  reached<"tiered: the objects of a deleted topic are removed">();
  const std::string prefix = partition_prefix(context_.cluster_id, id);
  const auto is_segment = [](std::string_view name) { return parse_object_name(name).has_value(); };
  const auto remove = [&](const std::vector<std::string>& keys) { return remove_objects(id, keys, "topic-deleted"); };
  if (auto removed = for_each_object_page(context_.store, prefix, is_segment, remove); !removed) return removed;
  const auto aborted = context_.store.abort_uploads(prefix, context_.world.wall_now() + late_write_window);
  if (!aborted) return std::unexpected(aborted.error().message);
  sweeps_due_[id] = runtime::deadline_in(context_.world, context_.settings.orphan_interval);
  return was_removed ? Step{} : record(RemotePartitionDeletion::finished);
}

RemoteCleaner::Step RemoteCleaner::remove_objects(const RemotePartitionId& id, const std::vector<std::string>& keys,
                                                  std::string_view reason) {
  if (keys.empty()) return {};
  for (const std::string& key : keys) {
    if (auto removed = context_.store.remove(key); !removed) return std::unexpected(std::move(removed.error().message));
  }
  const std::string partition = partition_name(id);
  context_.world.emit(runtime::EventName::remote_objects_deleted,
                      {{"partition", partition}, {"objects", static_cast<std::int64_t>(keys.size())}, {"reason", reason}});
  return {};
}

}  // namespace squall::broker
