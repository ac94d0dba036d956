// The parts of RemoteCleaner that list the store. A write that has timed out can take effect after its segment was deleted,
// and a crash leaves the parts of a multipart upload. Listings never leave the prefix of one partition of this cluster.
#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "broker/tiered/segment_layout.h"
#include "broker/tiered/upload/copy_checks.h"
#include "broker/tiered/upload/remote_cleaner.h"
#include "core/base/reached.h"
#include "core/runtime/deadline.h"

namespace squall::broker {
namespace {

// A request that timed out is assumed to take effect within this time. A deleted topic's prefixes are swept for so long.
constexpr std::chrono::hours late_write_window{24};

}  // namespace

// The first sweeps are spread over the interval.
bool RemoteCleaner::is_sweep_due(const RemotePartitionId& id) {
  const Instant now = context_.world.now();
  const auto [at, is_new] = sweeps_due_.try_emplace(id);
  if (is_new) at->second = runtime::later(now, sweep_jitter_.between(Duration{}, context_.settings.orphan_interval));
  return at->second <= now;
}

// Uploads and reads work without this permission, so its absence would otherwise show only in a recovery.
void RemoteCleaner::check_list_permission(const RemotePartitionId& id) {
  if (std::exchange(has_checked_listing_, true)) return;
  const auto listed = context_.store.list(partition_prefix(context_.cluster_id, id) + "probe", {});
  if (!listed && listed.error().kind == StoreErrorKind::denied)
    context_.failures.report("list", partition_name(id), listed.error().message);
}

// An object without a segment record is deleted only if another record gives the cause.
RemoteCleaner::Step RemoteCleaner::remove_orphans(const RemotePartitionId& id, const Leadership& leader,
                                                  std::vector<ListedObject> objects) {
  const auto has_record = [&](const ListedObject& object) { return context_.recorded(id, object.name.segment) != nullptr; };
  std::erase_if(objects, has_record);
  std::set<Uuid> expired;
  for (const ListedObject& object : objects) {
    const RemotePartition* remote = state(id, leader);
    if (remote == nullptr) return {};
    if (!object.is_data() || remote->was_deleted(object.name.segment) ||
        object.name.start_offset >= remote->deleted_end(no_epoch))
      continue;
    auto segment = context_.stored(id).describe(object);
    if (!segment && !is_object_damage(segment.error())) return std::unexpected(std::move(segment.error().message));
    remote = state(id, leader);
    if (segment && remote != nullptr && remote->has_deletion_of(*segment)) expired.insert(segment->id);
  }
  const auto obsolete_keys = [&] {
    std::vector<std::string> keys;
    const RemotePartition* const remote = state(id, leader);
    const bool is_all_local = is_released(id, leader);
    for (const ListedObject& object : objects) {
      if (remote == nullptr || has_record(object)) continue;
      if (is_all_local || expired.contains(object.name.segment) || remote->was_deleted(object.name.segment))
        keys.push_back(object.info.key);
    }
    return keys;
  };
  if (obsolete_keys().empty()) return {};
  if (auto current = context_.metadata.catch_up(id); !current) return current;
  const std::vector<std::string> keys = obsolete_keys();
  if (!keys.empty()) reached<"tiered: the sweep finds an orphan">();
  deleted_orphans_.add(keys.size());
  return remove_objects(id, keys, "orphan");
}

RemoteCleaner::Step RemoteCleaner::sweep(const RemotePartitionId& id, const Leadership& leader) {
  const std::string prefix = partition_prefix(context_.cluster_id, id);
  auto objects = context_.stored(id).list();
  if (!objects) return std::unexpected(std::move(objects.error().message));
  if (auto checked = check_listed_copies(context_, leader, *objects); !checked) return checked;
  if (auto removed = remove_orphans(id, leader, *std::move(objects)); !removed) return removed;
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
  auto objects = context_.stored(id).list();
  if (!objects) return std::unexpected(std::move(objects.error().message));
  std::vector<std::string> keys;
  for (ListedObject& object : *objects) keys.push_back(std::move(object.info.key));
  if (auto removed = remove_objects(id, keys, "topic-deleted"); !removed) return removed;
  const auto aborted = context_.store.abort_uploads(prefix, context_.world.wall_now() + late_write_window);
  if (!aborted) return std::unexpected(aborted.error().message);
  sweeps_due_[id] = runtime::deadline_in(context_.world, context_.settings.orphan_interval);
  return was_removed ? Step{} : record(RemotePartitionDeletion::finished);
}

RemoteCleaner::Step RemoteCleaner::remove_objects(const RemotePartitionId& id, const std::vector<std::string>& keys,
                                                  std::string_view reason) {
  if (keys.empty()) return {};
  if (auto removed = context_.store.remove_all(keys); !removed) return std::unexpected(std::move(removed.error().message));
  const std::string partition = partition_name(id);
  context_.world.emit(runtime::EventName::remote_objects_deleted,
                      {{"partition", partition}, {"objects", static_cast<std::int64_t>(keys.size())}, {"reason", reason}});
  return {};
}

}  // namespace squall::broker
