#include "core/log/manager/load_manifests.h"

#include <fmt/format.h>

#include <string>

#include "core/base/reached.h"
#include "core/log/damage/damage_remedy.h"
#include "core/log/files.h"
#include "core/log/manager/replaced_logs.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

// They go before any log gets a new manifest: beside its marker, they would count again.
runtime::Result<void> remove_superseded_manifests(LogDir& dir, const StoredManifests& stored) {
  if (stored.superseded.empty()) return {};
  const std::string_view file = stored.has_superseded_partitions ? directory_manifest_name : log_manifest_name;
  const std::string_view reason =
      stored.has_superseded_partitions ? superseded_manifests_text : superseded_metadata_manifest_text;
  dir.world().emit(runtime::EventName::checkpoint_ignored, {{"dir", dir.path()}, {"file", file}, {"reason", reason}});
  for (std::size_t i = 0; i < stored.superseded.size(); ++i) {
    const std::string parent = parent_of(stored.superseded[i]);
    auto removed = remove_if_exists(dir.world(), stored.superseded[i]);
    const bool is_last_there = i + 1 == stored.superseded.size() || parent_of(stored.superseded[i + 1]) != parent;
    if (removed && is_last_there) removed = dir.world().sync_dir(parent);
    if (!removed) return removed;
  }
  return {};
}

runtime::Result<void> set_misplaced_log_aside(LogDir& dir, const TopicPartition& partition, const LogOwner& owner,
                                              Random& ids) {
  reached<"log: a start finds the files of another log">();
  const std::string stray =
      fmt::format("{}/{}", dir.path(), retired_directory_name(partition, misplaced_log_id(ids.next()), "stray"));
  const std::string remedy =
      fmt::format("{}; stop the broker, and move this directory to where it belongs", describe_owner(owner));
  dir.world().emit(runtime::EventName::log_removed,
                   {{"partition", directory_name(partition)}, {"stray", stray}, {"remedy", remedy}});
  const auto renamed = dir.world().rename(fmt::format("{}/{}", dir.path(), directory_name(partition)), stray);
  return renamed ? dir.sync_names() : renamed;
}

}  // namespace

std::expected<StoredManifests, LogError> load_directory_manifest(LogDir& dir) {
  auto stored = read_directory_manifest(dir.world(), dir.path());
  if (!stored) return std::unexpected(dir.fail(stored.error(), "read manifests"));
  return *std::move(stored);
}

std::expected<StoredManifests, LogError> load_manifests(LogDir& dir, StoredManifests stored,
                                                        std::span<const TopicPartition> logs, Random& ids) {
  if (const auto added = add_log_manifests(dir.world(), dir.path(), logs, dir.shutdown_marker, stored); !added)
    return std::unexpected(dir.fail(added.error(), "read manifests"));
  dir.has_foreign_checkpoint = stored.has_foreign_checkpoint;
  if (stored.is_directory_manifest_lost)
    dir.world().emit(runtime::EventName::checkpoint_ignored,
                     {{"dir", dir.path()},
                      {"file", directory_manifest_name},
                      {"reason",
                       "it is missing or corrupt, so the loss of a whole partition before this start may go unnoticed, and so "
                       "may a loss in a compacted log that has no manifest"}});
  if (const auto removed = remove_superseded_manifests(dir, stored); !removed)
    return std::unexpected(dir.fail(removed.error(), "adopt logs"));
  for (const auto& [partition, owner] : stored.misplaced) {
    if (const auto renamed = set_misplaced_log_aside(dir, partition, owner, ids); !renamed)
      return std::unexpected(dir.fail(renamed.error(), "set log aside"));
  }
  return stored;
}

}  // namespace squall::log
